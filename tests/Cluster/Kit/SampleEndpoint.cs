using OpSync.Codec.OpStack;
using OpSync.Demo.Samples;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Cluster.Kit;

/// <summary>An RPC endpoint that serves a sample chain and its receipts.</summary>
internal sealed class SampleEndpoint : IAsyncDisposable
{
    private readonly List<BlockInfo> _blocks = [];
    private readonly List<int> _logCounts = [];
    private readonly RpcEndpoint _server;

    public SampleEndpoint(ulong height)
    {
        SampleChain chain = new(new SampleChainOptions { Profile = SampleProfile.Small, HasReceipts = true });
        Spec = chain.Spec;
        Dictionary<string, byte[]> blocks = [];
        Dictionary<string, byte[]> receipts = [];
        foreach (SampleBlock block in chain.Blocks(height))
        {
            PayloadFault fault = ExecutionPayloadView.Read(block.Ssz, block.Facts.Version, out ExecutionPayloadView view);
            Assert.Equal(PayloadFault.None, fault);
            byte[] json = SampleJson.Block(view, isFull: true);
            foreach (string selector in (string[])[$"0x{block.Facts.Number:x}", $"{block.Facts.Hash}", "latest"])
            {
                blocks[selector] = json;
                receipts[selector] = SampleJson.Receipts(view, Spec);
            }

            _blocks.Add(block.Facts);
            _logCounts.Add(SampleReceipts.Of(view).Count(static receipt => !receipt.Logs.IsEmpty));
        }

        _server = new RpcEndpoint(Spec.ChainId, blocks.GetValueOrDefault)
        {
            Head = height,
            Receipts = receipts.GetValueOrDefault,
        };
    }

    public ChainSpec Spec { get; }

    public Uri Url => _server.Url;

    public string HashAt(int height) => $"{_blocks[height - 1].Hash}";

    public int LogCountAt(int height) => _logCounts[height - 1];

    public ValueTask DisposeAsync() => _server.DisposeAsync();
}
