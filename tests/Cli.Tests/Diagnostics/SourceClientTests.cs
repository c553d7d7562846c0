using System.Text.Json.Nodes;
using OpSync.Cli.Config;
using OpSync.Cli.Diagnostics;
using OpSync.Cli.Init;
using OpSync.Hosting.Configuration;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Cli.Tests.Diagnostics;

/// <summary>The client of a trusted source takes no user traffic, so it must not count as a replica.</summary>
public sealed class SourceClientTests
{
    [Fact]
    public void Init_marks_the_client_of_the_source_and_doctor_advises_it_for_a_file_without_the_setting()
    {
        using TempDirectory temp = new();
        ProbedNode source = new(new Uri("http://source:9545"), ProbedNodeKind.OpNode) { ChainId = 10 };
        ProbedNode client = new(new Uri("http://source:8545"), ProbedNodeKind.Execution) { ChainId = 10 };
        ProbedNode replica = client with { Url = new Uri("http://replica:8545") };
        InitChain chain = new(10, "op-mainnet", "op-mainnet", Rollup: null) { Sources = [source], IsObserved = true };
        JsonNode json = JsonNode.Parse(
            InitConfigBuilder.Build([chain], [source, client, replica], new HashSet<string>(), null, temp.Path).Json)!;

        ServiceConfig written = Parse();
        json["nodes"]![1]!.AsObject().Remove("replica");
        ServiceConfig older = Parse();

        Assert.Equal("replica", Assert.Single(written.Nodes, static n => !n.Value.TakesNoTraffic).Key);
        Assert.Empty(SetupAdvice.FindSourceClients(written, written.Chains[0]));
        CheckResult advice = Assert.Single(SetupAdvice.FindSourceClients(older, older.Chains[0]));
        Assert.Contains("source-engine", $"{advice}", StringComparison.Ordinal);

        ServiceConfig Parse()
        {
            File.WriteAllText(temp["opsync.json"], json.ToJsonString());
            return ExistingConfig.ParseConfig(temp["opsync.json"])!;
        }
    }
}
