using Npgsql;
using OpSync.Storage.Postgres;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Storage.Tests.Postgres;

/// <summary>The detection of a connection that was dropped silently.</summary>
public sealed class PostgresKeepaliveTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Both_ends_of_a_pooled_connection_detect_its_loss()
    {
        Assert.SkipWhen(PostgresServer.Obstacle is not null, PostgresServer.Obstacle ?? "");
        using TempDirectory temp = new();
        using Certificates certificates = new(temp["tls"]);
        await using PostgresServer server = await PostgresServer.StartWithTlsAsync(certificates);
        await using (NpgsqlDataSource admin = NpgsqlDataSource.Create($"{server.ConnectionString};GSS Encryption Mode=Disable"))
        {
            await using NpgsqlCommand command = admin.CreateCommand("ALTER ROLE postgres PASSWORD 'test'");
            await command.ExecuteNonQueryAsync(Token);
        }

        string text = $"Host=127.0.0.1;Port={server.Port};Username=postgres;Password=test";
        PostgresOptions options = new() { ConnectionString = text };
        await using PostgresDatabase database = PostgresDatabase.Create(options, null);
        await using NpgsqlConnection connection = await database.Source.OpenConnectionAsync(Token);

        Assert.Equal(2, new NpgsqlConnectionStringBuilder(connection.ConnectionString).TcpKeepAliveTime);
        Assert.Equal("10", await connection.ScalarAsync("SHOW tcp_keepalives_idle"));
    }

    [Theory]
    [InlineData("host=a", 2)]
    [InlineData("host=a keepalives=1", 2)]
    [InlineData("host=a keepalives_idle=30", 30)]
    [InlineData("host=a keepalives=0", 0)]
    [InlineData("host=/run/postgresql", 0)]
    public void Keepalive_is_on_for_TCP_unless_the_connection_string_has_its_own(string text, int idleSeconds)
    {
        PostgresOptions options = new() { ConnectionString = text };

        Assert.Equal(idleSeconds, new NpgsqlConnectionStringBuilder(options.CompleteConnectionString()).TcpKeepAliveTime);
    }
}
