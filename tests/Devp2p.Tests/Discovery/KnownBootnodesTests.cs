using OpSync.Codec.Keccak;
using OpSync.Devp2p.Discovery;
using OpSync.Model;
using Xunit;

namespace OpSync.Devp2p.Tests.Discovery;

public sealed class KnownBootnodesTests
{
    [Fact]
    public void Built_in_bootnodes_parse_and_have_usable_addresses()
    {
        IReadOnlyList<Bootnode> all = KnownBootnodes.All;
        Assert.True(all.Count > 20, $"{all.Count}");
        Assert.Equal(all.Count, all.Distinct().Count());
        Assert.All(all, static node => Assert.InRange(node.UdpPort, 1_025, 65_535));
        Assert.Contains(all, static node => Uri.CheckHostName(node.Host) == UriHostNameType.Dns);
        Assert.All(KnownBootnodes.OfBase, static node => Assert.Equal(9_200, node.UdpPort));
        Assert.Empty(KnownBootnodes.OfBase.Select(static n => n.PublicKey).Intersect(all.Select(static n => n.PublicKey)));
    }

    [Fact]
    public void ExecutionKey_of_an_enode_url_is_derived_from_its_node_id()
    {
        Bootnode node = KnownBootnodes.All[0];
        string url = $"enode://{node.PublicKey}@{node.Host}:{node.UdpPort}";
        Assert.Equal(ExecutionKey.Of(Keccak256.Hash(node.PublicKey.Point)), ExecutionKey.OfUrl(url));
        Assert.True(ExecutionKey.Is(ExecutionKey.OfUrl(url)!.Value.Value));
        Assert.Null(ExecutionKey.OfUrl(url.Replace("enode", "enr", StringComparison.Ordinal)));
        Assert.Null(ExecutionKey.OfUrl(url[..100]));
        Assert.False(ExecutionKey.Is("eth:" + url));
    }
}
