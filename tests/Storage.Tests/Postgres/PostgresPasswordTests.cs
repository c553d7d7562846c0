using Npgsql;
using OpSync.Storage.Postgres;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Storage.Tests.Postgres;

public sealed class PostgresPasswordTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Rejected_password_is_named_and_a_new_one_applies_from_the_Passfile_in_either_format()
    {
        Skip.Unless(PostgresServer.Obstacle is null, PostgresServer.Obstacle ?? "");
        using TempDirectory temp = new();
        using Certificates authority = new(temp["ca"]);
        await using PostgresServer server = await PostgresServer.StartWithTlsAsync(authority);
        string address = $"127.0.0.1:{server.Port}";
        const string user = "Username=postgres;SSL Mode=Require";
        string plain = $"{user};Passfile={temp["plain"]}";

        await SetPasswordAsync(server, "first");
        await File.WriteAllTextAsync(temp["pgpass"], "# a comment\n*:*:*:postgres:first\n", Token);
        await RotateAsync(
            server, $"Host={address};{user};Passfile={temp["pgpass"]}", temp["pgpass"], "second", "*:*:*:*:second");

        // The password of the connection string applies only until the file exists.
        await RotateAsync(server, $"Host={address};{plain};Password=second", temp["plain"], @"th:ir\d", "th:ir\\d\n");
        await RotateAsync(server, $"Host={address},localhost:{server.Port};{plain}", temp["plain"], "fourth", "fourth");

        await File.WriteAllTextAsync(temp["plain"], "fourth  \n", Token);
        Assert.Matches("plain begins or ends with whitespace", await FailAsync($"Host={address};{plain}"));

        File.Delete(temp["plain"]);
        Assert.Matches("rejected the password: the Passfile .*plain does not exist", await FailAsync($"Host={address};{plain}"));
        Assert.Matches("rejected the password: No password", await FailAsync($"Host={address};{user}"));
        File.CreateSymbolicLink(temp["plain"], temp["plain"]);   // a loop, which not even root can read
        Assert.Matches("plain cannot be read", await FailAsync($"Host={address};{plain};Password=fourth"));
    }

    /// <summary>Changes the password on the server, and then in the file, while both kinds of pool are in use.</summary>
    private static async Task RotateAsync(PostgresServer server, string text, string file, string password, string content)
    {
        PostgresOptions options = new() { ConnectionString = text };
        await using PostgresDatabase database = PostgresDatabase.Create(options, time: null);
        await using NpgsqlDataSource other = options.CreateSource();
        await database.ProbeAsync(Token);

        await SetPasswordAsync(server, password);
        await database.ProbeAsync(Token);
        await database.Password.CheckAsync(Token);
        bool isFoundByProbe = database.Password.IsRejected;
        database.Source.Clear();
        IOException rejected = await Assert.ThrowsAnyAsync<IOException>(() => database.ProbeAsync(Token));
        Assert.Matches("rejected the password: .*28P01.*Passfile", rejected.Message);
        Assert.True(isFoundByProbe);
        Assert.Null(database.Password.LikelyCause);

        await File.WriteAllTextAsync(file, content, Token);
        await database.ProbeAsync(Token);
        Assert.False(database.Password.IsRejected);
        await using NpgsqlConnection connection = await other.OpenConnectionAsync(Token);
    }

    private static async Task SetPasswordAsync(PostgresServer server, string password)
    {
        await using NpgsqlDataSource admin = NpgsqlDataSource.Create($"{server.ConnectionString};GSS Encryption Mode=Disable");
        await using NpgsqlCommand command = admin.CreateCommand($"ALTER ROLE postgres PASSWORD '{password}'");
        await command.ExecuteNonQueryAsync(Token);
    }

    private static async Task<string> FailAsync(string text)
    {
        await using PostgresDatabase database = PostgresDatabase.Create(new PostgresOptions { ConnectionString = text }, null);
        IOException failure = await Assert.ThrowsAsync<IOException>(() => database.ProbeAsync(Token));
        Assert.True(database.Password.IsRejected);
        return failure.Message;
    }
}
