using System.Text.Json.Nodes;
using OpSync.Codec.OpStack;
using OpSync.Codec.Primitives;
using OpSync.Codec.StateTrie;
using OpSync.SiloKit;
using OpSync.Sync.Storing;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Gateway.Rpc.Tests.Kit;

/// <summary>One host with the highest block of the recorded chain and its state.</summary>
public sealed class StateHost : Fixture
{
    /// <summary>A non-canonical block at the same height with the same state.</summary>
    internal static BlockId Other { get; } = new(DevnetBlocks.Last, StateAccount.EmptyCodeHash);

    internal RpcHost Host { get; private set; } = null!;

    protected override async ValueTask StartAsync()
    {
        CancellationToken token = TestContext.Current.CancellationToken;
        Assert.True(RollupConfig.TryRead(await File.ReadAllBytesAsync(DevnetBlocks.Rollup, token), out ChainSpec? chain, out _));
        Host = await RpcHost.StartAsync(new GatewaySettings { Chains = [RpcHost.Chain(chain)] });
        byte[] wire = DevnetDump.Payload;
        Assert.Equal(PayloadFault.None, new PayloadResponseReader(chain).Read(wire, DevnetBlocks.Last, out BlockInfo facts));
        StoredBlock block = new(facts.Number, facts.Hash, facts.ParentHash, facts.Timestamp, wire);
        await Host.Directory.Blocks.AppendAsync([new AppendItem(block, TrustRank.Configured)], token);
        Hash32 root = Hash32.Parse((string)JsonNode.Parse(DevnetDump.Text.Split('\n')[0])!["root"]!);
        await StateDumps.StoreAsync(Host.Directory, new StateRoot(facts.Id, root), DevnetDump.Text, token);
        await Host.Directory.OpenTrie(TrieLinks.Below).AddRootAsync(new StateRoot(Other, root), token);
    }

    protected override ValueTask StopAsync() => Host.DisposeAsync();
}
