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
    private static readonly string[] Files = ["a", "b", "c"];

    private readonly TempDirectory _temp = new();
    private readonly ConfigSource _source;
    private ServiceConfig _running;
    private GatewaySettings _served;
    private IReadOnlyList<string> _warnings = [];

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

    private static string TokenOf(string file) => $"token-from-the-file-{file}";

    /// <param name="entries">Each as FILE:SCOPE.</param>
    private void WriteConfig(params string[] entries)
    {
        IEnumerable<string> tokens = entries.Select(static e => e.Split(':'))
            .Select(static e => $$"""{ "name": "team", "tokenFile": "{{e[0]}}", "scopes": "{{e[1]}}" }""");
        File.WriteAllText(
            _temp["opsync.json"],
            $$"""{ "chains": [ { "network": "op-mainnet" } ], "http": { "tokens": [ {{string.Join(", ", tokens)}} ] } }""");
    }

    /// <summary>Applies the steps of a reload, and returns the accepted tokens with their scopes.</summary>
    private string Reload()
    {
        Assert.True(_source.HasChanged());
        if (_source.Read(out _) is { } wanted)
        {
            ConfigDiff diff = ConfigDiff.Find(_running, _running, wanted);
            _running = diff.Plan;
            _warnings = diff.Warnings;
            foreach (ConfigChange.Access step in diff.Steps.OfType<ConfigChange.Access>())
                _served = _served.WithReloaded(step.Current);
        }

        TokenRegistry registry = new(_served.Tokens, null, TimeProvider.System);
        IEnumerable<string> accepted =
            from file in Files
            let token = registry.Find(TokenOf(file))
            where token is not null
            select $"{file}:{token.Scopes}";
        return string.Join(' ', accepted);
    }
}
