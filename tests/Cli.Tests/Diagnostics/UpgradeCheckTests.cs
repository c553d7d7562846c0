using OpSync.ProcessKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Cli.Tests.Diagnostics;

public sealed class UpgradeCheckTests
{
    [Fact]
    public async Task Values_that_were_only_warnings_fail_the_check_also_if_they_would_only_disable_a_node()
    {
        using TempDirectory temp = new();
        await File.WriteAllTextAsync(temp["opsync.json"], """
            { "dataDir": "data", "chains": [ { "network": "op-mainnet" } ],
              "nodes": [ { "opNode": "http://a.invalid", "driver": "" }, { "engine": "http://b.invalid", "head": "" },
                         { "opNode": "http://c.invalid" }, { "opNode": "http://c.invalid", "driver": "observe" } ] }
            """, TestContext.Current.CancellationToken);

        Opsync.Result result = await Opsync.RunAsync("upgrade-check", "--role", "up", "--config", temp["opsync.json"], "--json");

        string output = result.ExpectExit(1).Output;
        Assert.All(
            ["nodes[0].driver", "nodes[1].head", "nodes[2]:", "nodes[3]:"],
            path => Assert.Contains(path, output, StringComparison.Ordinal));
    }
}
