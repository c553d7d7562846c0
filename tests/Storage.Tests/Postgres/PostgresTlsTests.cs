using Npgsql;
using OpSync.Storage.Postgres;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Storage.Tests.Postgres;

public sealed class PostgresTlsTests
{
    private const string Connects = "connects";
    private const string Unverified = "TLS handshake with";

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    /// <remarks>psql 16 and later connect in the same cases.</remarks>
    [Fact]
    public async Task Url_and_keyword_form_verify_the_server_as_libpq_does()
    {
        Skip.Unless(PostgresServer.Obstacle is null, PostgresServer.Obstacle ?? "");
        using TempDirectory temp = new();
        using Certificates right = new(temp["right"]);
        using Certificates wrong = new(temp["wrong"]);
        await using PostgresServer server = await PostgresServer.StartWithTlsAsync(right);
        await using (NpgsqlDataSource admin = NpgsqlDataSource.Create($"{server.ConnectionString};GSS Encryption Mode=Disable"))
        {
            await using NpgsqlCommand command = admin.CreateCommand("ALTER ROLE postgres PASSWORD 'it''s; a@secret'");
            await command.ExecuteNonQueryAsync(Token);
        }

        (string Host, string[] Parameters, string Expected)[] cases =
        [
            ("127.0.0.1", ["sslmode=disable"], "no encryption"),
            ("127.0.0.1", ["sslmode=require", "keepalives_idle=30", "require_auth=scram-sha-256"], Connects),
            ("127.0.0.1", ["sslmode=require", $"sslrootcert={temp["missing"]}", $"sslcert={temp["missing"]}"], Connects),
            ("localhost", ["sslmode=require", $"sslrootcert={right.Authority}"], Connects),
            ("127.0.0.1", ["sslmode=require", $"sslrootcert={wrong.Authority}"], Unverified),
            ("127.0.0.1", ["sslmode=verify-full", $"sslrootcert={right.Authority}", "channel_binding=require"], Connects),
            ("localhost", ["sslmode=verify-full", $"sslrootcert={right.Authority}"], Unverified),
            ("127.0.0.1", ["sslrootcert=system"], Unverified),
            ("127.0.0.1", ["sslmode=verify-full", $"sslrootcert={temp["missing.crt"]}"], Unverified),
            (server.Directory, ["sslmode=verify-full", "keepalives_idle=30"], Connects),
        ];
        foreach ((string host, string[] parameters, string expected) in cases)
        {
            string url = $"postgresql://postgres:it's;%20a%40secret@{Uri.EscapeDataString(host)}:{server.Port}/postgres?"
                + string.Join('&', parameters);
            string keywords = $@"host={host} port={server.Port} user=postgres password='it\'s; a@secret' "
                + string.Join(' ', parameters);
            foreach (string text in (string[])[url, keywords])
            {
                string outcome = await ConnectAsync(text);
                Assert.True(outcome.Contains(expected, StringComparison.Ordinal), $"{text}: {outcome}");
                Assert.DoesNotContain("inner exception", outcome, StringComparison.Ordinal);
            }
        }
    }

    [Fact]
    public async Task Server_without_Tls_is_refused_with_both_remedies()
    {
        Skip.Unless(PostgresServer.Obstacle is null, PostgresServer.Obstacle ?? "");
        await using PostgresServer server = await PostgresServer.StartOnLoopbackAsync();
        string address = $"127.0.0.1:{server.Port}";

        foreach (string hosts in (string[])[address, $"{address},localhost:{server.Port}"])
        {
            string outcome = await ConnectAsync($"Host={hosts};Username=postgres;SSL Mode=VerifyFull");
            Assert.Matches($"{Unverified}.*'sslrootcert'.*'sslmode=disable'", outcome);
        }

        Assert.Equal(Connects, await ConnectAsync($"Host={address};Username=postgres"));
    }

    private static async Task<string> ConnectAsync(string text)
    {
        try
        {
            await PostgresDatabase.InspectAsync(new PostgresOptions { ConnectionString = text }, Token);
            return Connects;
        }
        catch (IOException e)
        {
            return e.Message;
        }
    }
}
