using System.Buffers;
using Microsoft.Extensions.Logging.Abstractions;
using OpSync.Codec.Varint;
using OpSync.Libp2p.Identity;
using OpSync.Libp2p.Multiaddrs;
using OpSync.Libp2p.Protocols.Identify;
using OpSync.Libp2p.Swarms;
using OpSync.Libp2p.Tests.TestKit;
using OpSync.PeerKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Libp2p.Tests.Protocols;

public sealed class IdentifyTests
{
    private static CancellationToken Ct => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Both_sides_identify_each_other_after_connecting()
    {
        await using Node a = await Node.StartAsync(Patient.Swarm with { AgentVersion = "test/1" }, KeyType.Secp256k1);
        await using Node b = await Node.StartAsync();
        a.Swarm.Handle("/extra/1", static (_, _) => default);
        await b.ConnectAsync(a);

        IdentifyInfo seen = await b.IdentifiedAsync(a.Id);
        Assert.Equal("test/1", seen.AgentVersion);
        Assert.Equal("ipfs/0.1.0", seen.ProtocolVersion);
        Assert.Equal(["/extra/1", "/ipfs/id/1.0.0", "/ipfs/id/push/1.0.0", "/ipfs/ping/1.0.0"], seen.Protocols.Order());
        Assert.Equal(a.Address.WithoutPeerId(), Assert.Single(seen.ListenAddresses));
        Assert.Equal(b.Address.IpAddress, seen.ObservedAddress!.IpAddress);

        IdentifyInfo back = await a.IdentifiedAsync(b.Id);
        Assert.Equal($"opsync/{typeof(IdentifyTests).Assembly.GetName().Version!.ToString(3)}", back.AgentVersion);
        Assert.Equal(a.Address.WithoutPeerId(), back.ObservedAddress);   // the observed address is the dialed one
    }

    [Fact]
    public async Task Identify_stream_is_reset_once_a_peer_exceeds_the_request_limit()
    {
        await using Node a = await Node.StartAsync(), b = await Node.StartAsync();
        await b.ConnectAsync(a);
        await b.IdentifiedAsync(a.Id);
        int answered = 1;
        while (await AskAsync())
            Assert.True(++answered < 1_000, "identify is not limited");
        Assert.True(answered >= 8);

        // True when the other side answered, false when it reset the stream.
        async Task<bool> AskAsync()
        {
            OpenResult open = await b.Swarm.OpenStreamAsync(a.Id, [IdentifyService.ProtocolId], Ct);
            Assert.True(open.IsOpened);
            await using (open.Stream)
            {
                try
                {
                    await open.Stream.CloseWriteAsync(Ct);
                    return await open.Stream.ReadAsync(new byte[1], Ct) == 1;
                }
                catch (IOException)
                {
                    return false;
                }
            }
        }
    }

    [Fact]
    public async Task Own_addresses_are_cached_until_they_expire_or_a_listener_is_added()
    {
        FakeTime time = new();
        using PeerIdentity identity = PeerIdentity.Create(KeyType.Ed25519);
        await using Swarm swarm = new(new SwarmOptions(), identity, NullLogger.Instance, time);
        Assert.True(Multiaddr.TryParse("/ip4/0.0.0.0/tcp/0", out Multiaddr? all));
        Assert.Empty(swarm.ListenAddresses);
        await swarm.ListenAsync(all, Ct);
        IReadOnlyList<Multiaddr> seen = swarm.ListenAddresses;
        Assert.NotEmpty(seen);
        Assert.Same(seen, swarm.ListenAddresses);

        time.Advance(TimeSpan.FromMinutes(1));
        Assert.NotSame(seen, swarm.ListenAddresses);
    }

    [Fact]
    public async Task Push_updates_only_its_fields_and_excessive_pushes_are_reset()
    {
        await using Node a = await Node.StartAsync(), b = await Node.StartAsync();
        await b.ConnectAsync(a);
        await a.IdentifiedAsync(b.Id);
        for (int i = 0; i < 7; i++)
        {
            Assert.True(await PushAsync(new IdentifyInfo { AgentVersion = $"push {i}", Protocols = ["/new/1"] }));
            Assert.Equal($"push {i}", (await a.NextIdentifyAsync()).AgentVersion);
        }
        IdentifyInfo known = await a.IdentifiedAsync(b.Id);
        Assert.True(await PushAsync(new IdentifyInfo { ProtocolVersion = "other/1" }));
        IdentifyInfo reported = await a.NextIdentifyAsync();
        Assert.Equal(("other/1", "push 6"), (reported.ProtocolVersion, reported.AgentVersion));
        Assert.Equal(["/new/1"], reported.Protocols);
        Assert.Equal(known.ListenAddresses, reported.ListenAddresses);
        Assert.Equal("/new/1", a.Swarm.Find(b.Id, a.Swarm.Connections[0].Id)!.FirstSupported(["/old/1", "/new/1"]));

        int sent = 0;
        while (await PushAsync(new IdentifyInfo { AgentVersion = "more" }))
            Assert.True(++sent < 1_000, "pushes are not limited");

        // True when the other side read it to the end, false when it reset the stream.
        async Task<bool> PushAsync(IdentifyInfo info)
        {
            OpenResult open = await b.Swarm.OpenStreamAsync(a.Id, [IdentifyService.PushProtocolId], Ct);
            Assert.True(open.IsOpened);
            await using (open.Stream)
            {
                try
                {
                    await open.Stream.WriteAsync(IdentifyMessage.Encode(info, b.Identity.PublicKey), Ct);
                    await open.Stream.CloseWriteAsync(Ct);
                    return await open.Stream.ReadAsync(new byte[1], Ct) == 0;
                }
                catch (IOException)
                {
                    return false;
                }
            }
        }
    }

    [Fact]
    public void Message_survives_a_round_trip_in_one_and_in_many_parts()
    {
        using var identity = PeerIdentity.Create(KeyType.Ed25519);
        IdentifyInfo info = Example();
        byte[] message = IdentifyMessage.Encode(info, identity.PublicKey);
        Assert.Equal(IdentifyVerdict.Ok, IdentifyMessage.Decode(message, identity.Id, out IdentifyInfo read));
        AssertSame(info, read);

        byte[] parts =
        [
            .. message,
            .. IdentifyMessage.Encode(new IdentifyInfo { Protocols = ["/c"], AgentVersion = "later" }, identity.PublicKey)
        ];
        Assert.Equal(IdentifyVerdict.Ok, IdentifyMessage.Decode(parts, identity.Id, out read));
        Assert.Equal(("later", "/c"), (read.AgentVersion, read.Protocols[^1]));
        Assert.Equal(IdentifyVerdict.TooLarge, IdentifyMessage.Decode(
            [.. Enumerable.Repeat(message, 11).SelectMany(static m => m)], identity.Id, out _));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(64)]
    [InlineData(10_000)]
    public void Message_for_any_number_of_chains_is_split_into_parts_that_peers_accept(int chains)
    {
        using var identity = PeerIdentity.Create(KeyType.Secp256k1);
        IdentifyInfo info = Example() with
        {
            Protocols =
                [.. Enumerable.Range(0, 6 * chains).Select(static i => $"/opstack/req/payload_by_number/{i / 6}/{i % 6}/")]
        };
        byte[] message = IdentifyMessage.Encode(info, identity.PublicKey);

        int parts = 0;
        for (int at = 0; at < message.Length; parts++)
        {
            Assert.Equal(OperationStatus.Done, Uvarint.Read(message.AsSpan(at), out ulong length, out int size));
            Assert.InRange(size + (int)length, 1, 4_096);
            if (at == 0)
            {
                Assert.Equal(
                    IdentifyVerdict.Ok,
                    IdentifyMessage.Decode(message.AsSpan(0, size + (int)length), identity.Id, out IdentifyInfo first));
                AssertSame(info with { Protocols = first.Protocols }, first);
            }
            at += size + (int)length;
        }
        Assert.InRange(parts, 1, 10);
        Assert.Equal(IdentifyVerdict.Ok, IdentifyMessage.Decode(message, identity.Id, out IdentifyInfo read));
        Assert.Equal(info.Protocols.Take(IdentifyInfo.ProtocolsMax), read.Protocols);
    }

    [Fact]
    public void Truncated_identify_message_is_rejected_with_the_empty_verdict()
    {
        using var identity = PeerIdentity.Create(KeyType.Ed25519);
        byte[] message = IdentifyMessage.Encode(Example(), identity.PublicKey);
        for (int n = 0; n < message.Length; n++)
            Assert.Equal(IdentifyVerdict.Empty, IdentifyMessage.Decode(message.AsSpan(0, n), identity.Id, out _));
    }

    [Fact]
    public void Wrong_key_and_oversized_message_are_rejected_and_lists_are_capped()
    {
        using var identity = PeerIdentity.Create(KeyType.Ed25519);
        using var other = PeerIdentity.Create(KeyType.Ed25519);
        byte[] message = IdentifyMessage.Encode(Example(), other.PublicKey);
        Assert.Equal(IdentifyVerdict.WrongKey, IdentifyMessage.Decode(message, identity.Id, out _));
        Assert.Equal(IdentifyVerdict.TooLarge, IdentifyMessage.Decode(new byte[IdentifyMessage.SizeMax + 1], identity.Id, out _));

        IdentifyInfo large = new()
        {
            Protocols = [.. Enumerable.Range(0, 1_200).Select(static i => $"/p/{i}")],
            ListenAddresses = [.. Enumerable.Repeat(Example().ListenAddresses[0], 100)],
            AgentVersion = new string('x', 300) + "\n",
            ProtocolVersion = "a\u001b[31mb",
        };
        Assert.Equal(IdentifyVerdict.Ok, IdentifyMessage.Decode(
            IdentifyMessage.Encode(large, identity.PublicKey), identity.Id, out IdentifyInfo read));
        Assert.Equal(
            (IdentifyInfo.ProtocolsMax, IdentifyInfo.AddressesMax, IdentifyInfo.VersionLengthMax, "a?[31mb"),
            (read.Protocols.Count, read.ListenAddresses.Count, read.AgentVersion.Length, read.ProtocolVersion));
    }

    private static IdentifyInfo Example()
    {
        Assert.True(Multiaddr.TryParse("/ip4/10.1.2.3/tcp/9222", out Multiaddr? a));
        Assert.True(Multiaddr.TryParse("/ip6/::1/tcp/9222", out Multiaddr? b));
        return new IdentifyInfo
        {
            AgentVersion = "agent/1.2.3",
            ProtocolVersion = "ipfs/0.1.0",
            Protocols = ["/a", "/b"],
            ListenAddresses = [a, b],
            ObservedAddress = b,
        };
    }

    private static void AssertSame(IdentifyInfo expected, IdentifyInfo actual)
    {
        Assert.Equal(expected.Protocols, actual.Protocols);
        Assert.Equal(expected.ListenAddresses, actual.ListenAddresses);
        Assert.Equal(
            (expected.AgentVersion, expected.ProtocolVersion, expected.ObservedAddress),
            (actual.AgentVersion, actual.ProtocolVersion, actual.ObservedAddress));
    }
}
