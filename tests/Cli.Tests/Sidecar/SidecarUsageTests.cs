using OpSync.ProcessKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Cli.Tests.Sidecar;

public sealed class SidecarUsageTests
{
    [Theory]
    [InlineData("--gateway opsync:8645", "Invalid --gateway")]
    [InlineData("--node a/b", "Invalid --node 'a/b'")]
    [InlineData("--max-lag 0s", "expected 1s to 1d")]
    [InlineData("--max-lag soon", "not a duration")]
    [InlineData("--listen 8647", "Invalid --listen '8647'")]
    [InlineData("--metrics-listen :8647", "is used twice")]
    [InlineData("--token-file missing.token", "missing.token")]
    public async Task Invalid_flag_is_a_usage_error(string flags, string expected)
    {
        await using RpcEndpoint server = new(1, static _ => null);
        Opsync.Result result =
            await Opsync.RunAsync(["sidecar", "--rpc", $"{server.Url}", "--gateway", $"{server.Url}", .. flags.Split(' ')]);
        Assert.Contains(expected, result.ExpectExit(2).Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Port_that_op_node_still_uses_is_reported_with_its_flag()
    {
        await using RpcEndpoint server = new(1, static _ => null);
        Opsync.Result result = await Opsync.RunAsync(
            "sidecar", "--rpc", $"{server.Url}", "--gateway", $"{server.Url}", "--listen", "127.0.0.1:0",
            "--op-node-listen", server.Url.Authority);
        Assert.Contains("--op-node-listen", result.ExpectExit(1).Error, StringComparison.Ordinal);
    }
}
