using System.Text.Json.Nodes;
using OpSync.Codec.Primitives;
using OpSync.Modules.Heads.Following;
using OpSync.Modules.Heads.Polling;
using OpSync.Silo.Http;
using OpSync.Sync.Chains;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Grains.Tests.Modules.Heads.Polling;

/// <summary>Requests for the hash of an old block, to each kind of trusted source.</summary>
public sealed class SourceBlockReaderTests : IDisposable
{
    private static readonly BlockId Block = new(200, ScriptedSourceHandler.Hash(200));

    private readonly ScriptedSourceHandler _endpoint = new();
    private readonly JsonRpcClient _client;

    public SourceBlockReaderTests()
    {
        _client = new JsonRpcClient(PatientTime.Instance, handler: _endpoint);
        _endpoint.ByMethod["eth_getBlockByNumber"] = new JsonObject { ["number"] = "0xc8", ["hash"] = $"{Block.Hash}" };
        _endpoint.ByMethod["optimism_outputAtBlock"] =
            new JsonObject { ["blockRef"] = new JsonObject { ["number"] = 200, ["hash"] = $"{Block.Hash}" } };
    }

    public void Dispose()
    {
        _client.Dispose();
        _endpoint.Dispose();
    }

    [Theory]
    [InlineData(SourceKind.Execution, "/ eth_getBlockByNumber", "[\"0xc8\",false]")]
    [InlineData(SourceKind.OpNode, "/ optimism_outputAtBlock", "[\"0xc8\"]")]
    [InlineData(SourceKind.OpNode, "/ eth_getBlockByNumber", "[\"0xc8\",false]")]
    [InlineData(SourceKind.Supernode, "/10 optimism_outputAtBlock", "[\"0xc8\"]")]
    public async Task Block_is_read_with_the_method_that_the_source_supports(SourceKind kind, string supported, string parameters)
    {
        _endpoint.Known = [supported];

        Assert.Equal(new SourceBlockResult(Block), await FindAsync(200, SourceOf(kind)));
        Assert.Contains($"\"params\":{parameters}", _endpoint.Asked, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Block_of_another_height_is_rejected() =>
        Assert.Null((await FindAsync(201, SourceOf(SourceKind.OpNode))).Block);

    [Fact]
    public async Task Source_without_an_archive_is_named_with_its_error_unless_another_source_has_the_block()
    {
        _endpoint.Known = ["/ optimism_outputAtBlock", "/rpc eth_getBlockByNumber"];
        _endpoint.FailingMethod = "optimism_outputAtBlock";
        SourceEndpoint opNode = SourceOf(SourceKind.OpNode);

        Assert.Equal(
            new SourceBlockResult(null, "source.example: optimism_outputAtBlock failed: error -32000"),
            await FindAsync(200, opNode));
        Assert.Equal(new SourceBlockResult(Block), await FindAsync(200, opNode, SourceOf(SourceKind.Execution, "rpc")));
    }

    [Fact]
    public async Task Failure_is_temporary_if_a_source_is_only_unavailable()
    {
        _endpoint.LimitedMethod = "eth_getBlockByNumber";

        Assert.True((await FindAsync(200, SourceOf(SourceKind.Execution))).IsTemporary);
    }

    [Fact]
    public async Task Head_of_the_history_source_is_requested_by_its_tag_and_may_be_missing_temporarily()
    {
        SourceBlockReader reader = new(_client, 10);
        CancellationToken token = TestContext.Current.CancellationToken;

        Assert.Equal(new SourceBlockResult(Block), await reader.FindTaggedAsync(SourceOf(SourceKind.Execution), "safe", token));
        Assert.Contains("\"params\":[\"safe\",false]", _endpoint.Asked, StringComparison.Ordinal);

        _endpoint.FailingMethod = "eth_getBlockByNumber";
        SourceBlockResult failure = await reader.FindTaggedAsync(SourceOf(SourceKind.Execution), "safe", token);
        Assert.Equal((null, true), (failure.Block, failure.IsTemporary));
    }

    private static SourceEndpoint SourceOf(SourceKind kind, string path = "") =>
        new(new Uri($"http://source.example/{path}"), kind, []);

    private Task<SourceBlockResult> FindAsync(ulong number, params SourceEndpoint[] sources) =>
        new SourceBlockReader(_client, 10).FindAsync(sources, number, TestContext.Current.CancellationToken);
}
