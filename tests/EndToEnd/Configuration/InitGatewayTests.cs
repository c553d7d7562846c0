using System.Text.Json.Nodes;
using OpSync.Cli.Init;
using OpSync.Gateway.Json;
using OpSync.ProcessKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.EndToEnd.Configuration;

/// <summary><c>opsync init</c> with a gateway's URL. <c>TeamInstanceTests</c> runs it against a real cluster.</summary>
public sealed class InitGatewayTests : IDisposable
{
    private const string Secret = "0f1e2d3c4b5a69788796a5b4c3d2e1f0";
    private const string Route = $"rpc/901/{Secret}";
    private const string OpSyncVersion = "opsync/v0.8.0";
    private const string Port = "/tcp/9223/p2p/16Uiu2HAm26wEWvZ2veJ1wz7PqcWs4HhAfBXKsj7YQCuLsYvVcsSR";

    private readonly TempDirectory _temp = new();

    private string Config => _temp["opsync.json"];

    private JsonNode WrittenChain => JsonNode.Parse(File.ReadAllText(Config))!["chains"]![0]!;

    public void Dispose() => _temp.Dispose();

    [Fact]
    public async Task Gateway_is_source_and_endpoint_but_no_node_and_a_new_token_replaces_the_old_one()
    {
        await using RpcEndpoint gateway = Serve(OpSyncVersion, OpSyncVersion);

        Opsync.Result result = await InitAsync($"{gateway.Url}{Route}", "--observe");
        await InitAsync($"{gateway.Url}{Route}2");

        Assert.Contains("Failed to list the gateway's silos", result.ExpectExit(0).Output, StringComparison.Ordinal);
        Assert.Equal($"{gateway.Url}{Route}2", $"{WrittenChain["source"]}");
        Assert.Equal($"{gateway.Url}{Route}2", (string?)Assert.Single(WrittenChain["endpoints"]!.AsArray()));
        Assert.Null(WrittenChain.Root["nodes"]);
    }

    [Theory]
    [InlineData("v1.22.0", "reth/v2.12.0", Route)]
    [InlineData(OpSyncVersion, "reth/v2.12.0", Route)]
    [InlineData("v1.22.0", OpSyncVersion, Route)]
    [InlineData(OpSyncVersion, OpSyncVersion, $"v2/{Secret}")]
    public async Task Provider_that_resembles_a_gateway_is_not_trusted(string nodeVersion, string clientVersion, string path)
    {
        await using RpcEndpoint provider = Serve(nodeVersion, clientVersion);

        Opsync.Result result = await InitAsync($"{provider.Url}{path}", "--rollup", DevnetBlocks.Rollup);

        Assert.Contains("not trusted by default", result.ExpectExit(2).Error, StringComparison.Ordinal);
        Assert.False(File.Exists(Config));
    }

    [Fact]
    public async Task Rejected_token_is_reported_as_such()
    {
        await using RpcEndpoint gateway = Serve(OpSyncVersion, OpSyncVersion);
        gateway.Refusal = static _ => (401, """{"status":401,"detail":"The key in the path is not known here."}""", null);

        Opsync.Result result = await InitAsync($"{gateway.Url}{Route}");

        Assert.Contains("/rpc/CHAIN/TOKEN", result.ExpectExit(1).Output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Invalid_URL_or_source_is_reported_without_the_token()
    {
        await using RpcEndpoint gateway = Serve(OpSyncVersion, OpSyncVersion);

        (await InitAsync($"htp://127.0.0.1/{Route}")).ExpectExit(2);
        (await InitAsync($"{gateway.Url}{Route}", "--source", $"{gateway.Url}rpc/902/{Secret}")).ExpectExit(2);
    }

    [Fact]
    public async Task Token_is_not_written_to_an_existing_file_that_all_users_can_read()
    {
        if (OperatingSystem.IsWindows()) return;
        await using RpcEndpoint gateway = Serve(OpSyncVersion, OpSyncVersion);
        await File.WriteAllTextAsync(Config, "{}", TestContext.Current.CancellationToken);
        File.SetUnixFileMode(Config, UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.OtherRead);

        Opsync.Result result = await InitAsync($"{gateway.Url}{Route}");

        Assert.Contains("chmod o-r", result.ExpectExit(1).Error, StringComparison.Ordinal);
        Assert.Equal("{}", await File.ReadAllTextAsync(Config, TestContext.Current.CancellationToken));
    }

    [Theory]
    [InlineData("opsync-silo-1", "/ip4/10.1.2.3", "opsync.platform.svc", "/dns4/opsync-silo-1.opsync-silo.platform.svc")]
    [InlineData("shared-silo-0", "/ip6/fd00::3", "shared", "/dns6/shared-silo-0.shared-silo")]
    [InlineData("opsync-silo-1", "/ip4/10.1.2.3", "10.96.0.9", null)]
    [InlineData("opsync-silo-1", "/ip4/10.1.2.3", "localhost", null)]
    [InlineData("silo-1", "/ip4/10.0.0.5", "gateway.example", "/ip4/10.0.0.5")]
    [InlineData("silo-1", "/ip4/127.0.0.1", "gateway.example", null)]
    [InlineData("silo-1", "/ip4/127.0.0.1", "127.0.0.1", "/ip4/127.0.0.1")]
    public void Silo_is_dialed_only_by_an_address_that_survives_its_restart(string name, string ip, string host, string? expected)
    {
        IReadOnlyList<string> addresses =
            SiloAddresses.ListStable(new SiloPeerJson(name, "", [ip + Port]), new Uri($"http://{host}:8645/{Route}"));

        Assert.Equal(expected is null ? null : expected + Port, addresses.SingleOrDefault());
    }

    /// <summary>Starts a server with the methods of an op-node and of an execution client, but without a REST API.</summary>
    private static RpcEndpoint Serve(string nodeVersion, string clientVersion) => new(DevnetBlocks.ChainId, DevnetBlocks.Find)
    {
        Method = method => method switch
        {
            "optimism_version" => $"\"result\":\"{nodeVersion}\"",
            "web3_clientVersion" => $"\"result\":\"{clientVersion}\"",
            "eth_chainId" or "eth_getBlockByNumber" => null,
            "opp2p_self" or "opp2p_peers" => DevnetOpNode.Answer("none"),
            _ => DevnetOpNode.Answer(method),
        },
    };

    /// <summary>Runs the command, which must never print the token.</summary>
    private async Task<Opsync.Result> InitAsync(params string[] arguments)
    {
        Opsync.Result result = await Opsync.RunAsync(["init", .. arguments, "--config", Config, "--force"]);
        Assert.DoesNotContain(Secret, result.Output + result.Error, StringComparison.Ordinal);
        return result;
    }
}
