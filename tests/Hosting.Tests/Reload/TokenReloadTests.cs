using OpSync.Gateway;
using OpSync.Gateway.Security;
using OpSync.Hosting.Configuration;
using OpSync.Hosting.Reload;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Hosting.Tests.Reload;

/// <summary>Which tokens a running gateway accepts after its files have changed. All tokens have the same name.</summary>
public sealed class TokenReloadTests : IDisposable
{
    private const string Error = """ "unknown": 1, """;

    private static readonly string[] Files = ["a", "b", "c"];

    private readonly TempDirectory _temp = new();
    private readonly ConfigSource _source;
    private ServiceConfig _running;
    private GatewaySettings _served;
    private IReadOnlyList<string> _warnings = [];
    private string _otherSettings = "";   // of the section http

    public TokenReloadTests()
    {
        foreach (string file in Files) File.WriteAllText(_temp[file], TokenOf(file));
        WriteConfig("a:read", "b:stream");
        SettingValues values = new();
        values.AddFile(_temp["opsync.json"]);
        _source = new ConfigSource(values, Role.Up);
        _running = new ServiceConfigParser(values, Role.Up).Parse()
            ?? throw new InvalidOperationException(string.Join(' ', values.FormatErrors()));
        _served = _running.Gateway!;
    }

    public void Dispose() => _temp.Dispose();

    [Fact]
    public void Tokens_with_one_name_overlap_during_a_rotation_and_keep_their_own_scopes()
    {
        WriteConfig("a:read", "b:stream", "c:read");
        Assert.Equal("a:Read b:Stream c:Read", Reload());

        WriteConfig("b:stream", "c:read");
        Assert.Equal("b:Stream c:Read", Reload());
    }

    [Fact]
    public void Scopes_that_two_tokens_with_one_name_exchange_are_reloaded()
    {
        WriteConfig("a:stream", "b:read");

        Assert.Equal("a:Stream b:Read", Reload());
    }

    [Fact]
    public void Unreadable_file_keeps_its_token_with_a_warning_until_it_is_deleted()
    {
        File.Delete(_temp["a"]);
        File.CreateSymbolicLink(_temp["a"], _temp["a"]);   // a loop, which not even root can read
        Assert.Equal("a:Read b:Stream", Reload());
        Assert.Contains(_temp["a"], Assert.Single(_warnings), StringComparison.Ordinal);

        File.Delete(_temp["a"]);
        Assert.Equal("b:Stream", Reload());
        Assert.Empty(_warnings);
    }

    [Fact]
    public void Deleted_file_revokes_its_token_also_while_the_configuration_is_invalid()
    {
        File.WriteAllText(_temp["opsync.json"], "{");
        File.Delete(_temp["a"]);
        Assert.Equal("b:Stream", Reload());

        File.WriteAllText(_temp["a"], TokenOf("c"));
        Assert.Equal("b:Stream c:Read", Reload());
    }

    [Fact]
    public void Removed_entry_stays_revoked_while_the_file_has_other_errors_and_an_added_one_waits()
    {
        _otherSettings = Error;
        WriteConfig("b:stream", "c:read");
        Assert.Equal("b:Stream", Reload());

        // A changed token file is loaded with the last valid configuration, which has the removed entry.
        File.WriteAllText(_temp["opsync.json"], "{");
        File.WriteAllText(_temp["b"], TokenOf("b") + "\n");
        Assert.Equal("b:Stream", Reload());

        _otherSettings = "";
        WriteConfig("a:read", "b:stream");
        Assert.Equal("a:Read b:Stream", Reload());
    }

    [Theory]
    [InlineData("a:stream b:read", "a:Read b:Read")]
    [InlineData("a:admin b:stream,admin", "b:Stream")]
    [InlineData("a: b:stream", "b:Stream")]
    [InlineData("b:strem a:read", "a:Read b:Stream")]
    public void Invalid_file_only_removes_scopes_and_a_mistyped_one_removes_none(string entries, string accepted)
    {
        _otherSettings = Error;
        WriteConfig(entries.Split(' '));

        Assert.Equal(accepted, Reload());
    }

    [Fact]
    public void Last_token_is_revoked_if_the_API_listens_beyond_loopback()
    {
        _otherSettings = """ "listen": "0.0.0.0:8645", """;
        WriteConfig();

        Assert.Equal("", Reload());
        Assert.True(_served.HasCredentials);
    }

    [Fact]
    public void JWT_secret_is_revoked_without_its_key_or_its_file_but_not_while_the_file_is_unreadable()
    {
        const string key = """ "jwtSecret": "jwt", """;
        string secret = new('1', 64);
        File.WriteAllText(_temp["jwt"], secret);
        Assert.Equal([true, false, true], new[] { key, Error, key + Error }.Select(HasSecretWith));

        File.Delete(_temp["jwt"]);
        File.CreateSymbolicLink(_temp["jwt"], _temp["jwt"]);
        Assert.True(HasSecretWith(key));

        File.Delete(_temp["jwt"]);
        Assert.False(HasSecretWith(key));

        bool HasSecretWith(string settings)
        {
            _otherSettings = settings;
            WriteConfig("a:read");
            Assert.Equal("a:Read", Reload());
            return _served.JwtSecret is not null;
        }
    }

    private static string TokenOf(string file) => $"token-from-the-file-{file}";

    /// <param name="entries">Each as FILE:SCOPE.</param>
    private void WriteConfig(params string[] entries)
    {
        IEnumerable<string> tokens = entries.Select(static e => e.Split(':'))
            .Select(static e => $$"""{ "name": "team", "tokenFile": "{{e[0]}}", "scopes": "{{e[1]}}" }""");
        File.WriteAllText(
            _temp["opsync.json"],
            $$"""
            { "chains": [ { "network": "op-mainnet" } ],
              "http": { {{_otherSettings}} "tokens": [ {{string.Join(", ", tokens)}} ] } }
            """);
    }

    /// <summary>Reloads the files, and returns the accepted tokens with their scopes.</summary>
    private string Reload()
    {
        Assert.True(_source.HasChanged());
        if (_source.Read(out _) is { } wanted)
        {
            ConfigDiff diff = ConfigDiff.Find(_running, _running, wanted);
            _running = diff.Plan;
            _warnings = diff.Warnings;
        }

        _served = _served.WithReloaded(_source.WithoutRevoked(_running.Gateway!));
        TokenRegistry registry = new(_served.Tokens, null, TimeProvider.System);
        IEnumerable<string> accepted =
            from file in Files
            let token = registry.Find(TokenOf(file))
            where token is not null
            select $"{file}:{token.Scopes}";
        return string.Join(' ', accepted);
    }
}
