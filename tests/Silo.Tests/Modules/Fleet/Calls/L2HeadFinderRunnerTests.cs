using System.Globalization;
using System.Text;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Demo.Samples;
using OpSync.Modules.Fleet.Calls;
using OpSync.Modules.Fleet.Driving;
using OpSync.Silo.Chains;
using OpSync.Silo.Http;
using OpSync.Storage;
using OpSync.Sync.Chains;
using OpSync.Sync.Storing;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Silo.Tests.Modules.Fleet.Calls;

/// <summary>Finds the heads that are consistent with L1, using stored blocks.</summary>
public sealed class L2HeadFinderRunnerTests : IDisposable
{
    private const ulong Blocks = 10_000;

    private readonly string _directory = Directory.CreateTempSubdirectory("opsync-heads-").FullName;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    [Long]
    [Fact]
    public async Task Ten_thousand_blocks_are_walked_without_a_call_to_the_client()
    {
        SampleChain chain = new(new SampleChainOptions { Profile = SampleProfile.Small });
        await using DataDirectory store = DataDirectory.OpenWriter(
            _directory, ChainIdentity.Of(chain.Spec));
        SortedDictionary<ulong, Hash32> origins = new() { [chain.Spec.L1Genesis.Number] = chain.Spec.L1Genesis.Hash };
        BlockId newest = default;
        foreach (SampleBlock[] some in chain.Blocks(Blocks).Chunk(512))
        {
            foreach (SampleBlock block in some)
            {
                Assert.Equal(
                    PayloadFault.None, ExecutionPayloadView.Read(block.Ssz, block.Facts.Version, out ExecutionPayloadView view));
                Assert.True(L2BlockRef.TryRead(view, chain.Spec, out L2BlockRef reference));
                origins[reference.L1Origin!.Value.Number] = reference.L1Origin.Value.Hash;
            }

            newest = some[^1].Facts.Id;
            await store.Blocks.AppendAsync(
                [.. some.Select(static b => new AppendItem(
                    new StoredBlock(b.Facts.Number, b.Facts.Hash, b.Facts.ParentHash, b.Facts.Timestamp, b.ToWire()),
                    TrustRank.Signed))],
                Token);
        }

        await using RpcEndpoint l1 = new(1, which => FindOrigin(origins, which)), client = new(
            chain.Spec.ChainId, static _ => null);
        ServedChain served = new(chain.Spec, store.Blocks) { Options = new() { Following = new FollowOptions { L1 = l1.Url } } };
        NodeAddress node = new(chain.Spec.ChainId, NodeKind.Engine, client.Url, null);
        using JsonRpcClient rpc = new(PatientTime.Instance);
        NodeStepResult reply = await L2HeadFinderRunner.FindAsync(
            rpc, new NodeRpc(rpc, node, PatientTime.Instance, Token), node, served, new NodeHeads(
                newest), PatientTime.Instance, Token);
        NodeHeads found = Assert.IsType<NodeStepResult.Found>(reply).Heads;
        Assert.Equal((newest, chain.Spec.Genesis, chain.Spec.Genesis), (found.Unsafe, found.Safe, found.Finalized));
        Assert.Equal(0, client.Requests);
        Assert.InRange(l1.Requests, 1, (origins.Count / 32) + 1);   // L1 blocks are fetched in batches
    }

    private static byte[]? FindOrigin(SortedDictionary<ulong, Hash32> origins, string which)
    {
        ulong number = ulong.Parse(which.AsSpan(2), NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture);
        return !origins.TryGetValue(number, out Hash32 hash) ? null : Encoding.ASCII.GetBytes(
            $$"""
            {"number":"{{which}}","hash":"{{hash}}","parentHash":"{{origins.GetValueOrDefault(number - 1)}}","timestamp":"0x1"}
            """);
    }
}
