using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;
using System.Text;
using Microsoft.Extensions.Logging.Abstractions;
using OpSync.Libp2p.Identity;
using OpSync.Libp2p.Multiaddrs;
using OpSync.Libp2p.Swarms;
using OpSync.Libp2p.Tests.TestKit;
using OpSync.Libp2p.Transport;
using OpSync.PeerKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Libp2p.Tests.Transport;

/// <summary>Names whose TXT records list peer addresses. Only the test's own name server is queried.</summary>
public sealed class DnsAddrTests
{
    private const string A = "QmYyQSo1c1Ym7orWxLYvCrM2EmxFTANf8wXmmE7DWjhx5N",
        B = "16Uiu2HAmTF9Wt4qBDXoN5sYobrtJSSuxzy3GBS8hpyTvQ2HKkv2h";

    private static CancellationToken Ct => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Dnsaddr_is_expanded_recursively_to_the_txt_addresses_with_the_same_peer_id()
    {
        Records records = new()
        {
            ["_dnsaddr.peers.org"] =
            [
                $"dnsaddr=/ip4/10.0.0.1/tcp/1/p2p/{A}", "v=spf1 -all", "dnsaddr=nonsense",
                $"dnsaddr=/ip4/10.0.0.2/tcp/2/p2p/{B}", $"dnsaddr=/dnsaddr/more.org/p2p/{A}", "dnsaddr=/ip4/10.0.0.9/tcp/9"
            ],
            ["_dnsaddr.more.org"] = [$"dnsaddr=/dns4/x.org/tcp/3/p2p/{A}"],
        };

        IReadOnlyList<Multiaddr> found = await ExpandAsync(
            records, "/ip4/10.0.0.5/tcp/5", $"/dnsaddr/peers.org/p2p/{A}", "/ip4/10.0.0.6/tcp/6");

        Assert.Equal(
            ["/ip4/10.0.0.5/tcp/5", $"/ip4/10.0.0.1/tcp/1/p2p/{A}", $"/dns4/x.org/tcp/3/p2p/{A}", "/ip4/10.0.0.6/tcp/6"],
            found.Select(static a => a.ToString()));
    }

    [Fact]
    public async Task Cyclic_names_and_long_lists_are_bounded()
    {
        Records records = new()
        {
            ["_dnsaddr.a.org"] = ["dnsaddr=/dnsaddr/a.org", "dnsaddr=/dnsaddr/a.org"],
            ["_dnsaddr.b.org"] = [.. Enumerable.Range(1, 1_000).Select(static i => $"dnsaddr=/ip4/10.0.0.1/tcp/{i}")],
        };

        Assert.Empty(await ExpandAsync(records, "/dnsaddr/a.org"));
        Assert.Equal(DnsAddrExpansion.LookupsMax, records.Asked);
        Assert.Equal(DnsAddrExpansion.AddressesMax, (await ExpandAsync(records, "/dnsaddr/b.org", "/dnsaddr/b.org")).Count);
    }

    [Fact]
    public async Task Dial_of_a_dnsaddr_connects_to_the_address_in_its_txt_record()
    {
        await using Node node = await Node.StartAsync();
        Records records = new() { ["_dnsaddr.node.org"] = [$"dnsaddr={node.Address.WithPeerId(node.Id)}"] };
        using PeerIdentity identity = PeerIdentity.Create(KeyType.Ed25519);
        await using Swarm swarm = new(Patient.Swarm, identity, NullLogger.Instance, TimeProvider.System, records: records);

        DialResult result = await swarm.DialAsync(node.Id, [Parse("/dnsaddr/node.org.")], Ct);

        Assert.True(result.IsConnected, result.Detail);
    }

    [Fact]
    public async Task Name_server_is_queried_for_txt_records()
    {
        using UdpClient server = new(new IPEndPoint(IPAddress.Loopback, 0));
        DnsTxtLookup lookup = new((IPEndPoint)server.Client.LocalEndPoint!) { QueryTimeout = TestTime.Max };

        Task answering = AnswerAsync(server, "dnsaddr=/ip4/10.0.0.1", "/tcp/1");
        Assert.Equal(["dnsaddr=/ip4/10.0.0.1/tcp/1"], await lookup.FindAsync("_dnsaddr.peers.org", Ct));
        await answering;

        answering = AnswerAsync(server);
        Assert.Empty(await lookup.FindAsync("_dnsaddr.none.org", Ct));
        await answering;
    }

    [Fact]
    public async Task Silent_name_server_yields_no_records_unless_the_caller_cancels()
    {
        using UdpClient server = new(new IPEndPoint(IPAddress.Loopback, 0));
        DnsTxtLookup lookup = new((IPEndPoint)server.Client.LocalEndPoint!) { QueryTimeout = TimeSpan.FromMilliseconds(50) };

        Assert.Empty(await lookup.FindAsync("_dnsaddr.peers.org", Ct));
        await Assert.ThrowsAnyAsync<OperationCanceledException>(
            () => lookup.FindAsync("_dnsaddr.peers.org", new CancellationToken(canceled: true)).AsTask());
    }

    [Fact]
    public async Task Invalid_name_or_malformed_response_yields_no_records()
    {
        using UdpClient server = new(new IPEndPoint(IPAddress.Loopback, 0));
        DnsTxtLookup lookup = new((IPEndPoint)server.Client.LocalEndPoint!) { QueryTimeout = TestTime.Max };
        Assert.Empty(await lookup.FindAsync(new string('a', 300), Ct));

        Task<IReadOnlyList<string>> finding = lookup.FindAsync("_dnsaddr.peers.org", Ct).AsTask();
        Task<UdpReceiveResult> query;
        while (await Task.WhenAny(finding, query = server.ReceiveAsync(Ct).AsTask()) == query)
        {
            // The header announces an answer, but none follows.
            UdpReceiveResult question = await query;
            question.Buffer[2] = 0x81;
            question.Buffer[7] = 1;
            await server.SendAsync(question.Buffer, question.RemoteEndPoint, Ct);
        }

        Assert.Empty(await finding);
    }

    /// <summary>Answers one query with a TXT record of these strings, or with NXDOMAIN (RFC 1035, section 4).</summary>
    private static async Task AnswerAsync(UdpClient server, params string[] strings)
    {
        const int headerSize = 12, answerCountAt = 6, extraCountAt = 10;
        UdpReceiveResult question = await server.ReceiveAsync(Ct);
        int nameEnd = Array.IndexOf(question.Buffer, (byte)0, headerSize);
        List<byte> answer = [.. question.Buffer[..(nameEnd + 5)]];   // the type and the class follow the name
        answer[2] = 0x81;
        answer[3] = (byte)(strings.Length == 0 ? 0x83 : 0x80);
        answer[answerCountAt + 1] = (byte)(strings.Length == 0 ? 0 : 1);
        answer[extraCountAt + 1] = 0;
        if (strings.Length > 0)
        {
            byte[] data = [.. strings.SelectMany(static s => (byte[])[(byte)s.Length, .. Encoding.ASCII.GetBytes(s)])];
            byte[] length = new byte[2];
            BinaryPrimitives.WriteUInt16BigEndian(length, (ushort)data.Length);
            answer.AddRange([0xc0, headerSize, 0, 16, 0, 1, 0, 0, 0, 60, .. length, .. data]);
        }

        await server.SendAsync(answer.ToArray(), question.RemoteEndPoint, Ct);
    }

    private static ValueTask<IReadOnlyList<Multiaddr>> ExpandAsync(Records records, params string[] addresses) =>
        new DnsAddrExpansion(records).ExpandAsync([.. addresses.Select(Parse)], null, Ct);

    private static Multiaddr Parse(string text)
    {
        Assert.True(Multiaddr.TryParse(text, out Multiaddr? address), text);
        return address;
    }

    private sealed class Records : Dictionary<string, string[]>, ITxtLookup
    {
        public int Asked { get; private set; }

        public ValueTask<IReadOnlyList<string>> FindAsync(string name, CancellationToken cancellationToken)
        {
            Asked++;
            return new(this.GetValueOrDefault(name) ?? []);
        }
    }
}
