using System.Security.Cryptography;
using OpSync.Codec.Keccak;
using OpSync.Codec.Primitives;
using OpSync.Codec.Rlp;
using OpSync.Devp2p.Eth;
using OpSync.Devp2p.Rlpx;
using OpSync.PeerKit.Rlpx;
using Xunit;

namespace OpSync.Devp2p.Tests.Eth;

/// <summary>
/// The server checks of go-ethereum's conformance suite, runnable without it. The client waits for our Status first and then
/// sends a variety of requests.
/// </summary>
public sealed class ConformanceTests : IAsyncDisposable
{
    private readonly NodeRig _rig = new();

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public ValueTask DisposeAsync() => _rig.DisposeAsync();

    [Fact]
    public async Task Status_is_sent_to_a_client_that_waits_for_it()
    {
        ScriptedPeer client = await PeerAsync();
        client.HangUp();
    }

    [Fact]
    public async Task Header_requests_with_concurrent_duplicate_or_zero_ids_are_all_served()
    {
        ScriptedPeer client = await PeerAsync();
        await AskHeadersAsync(client, 33, new HeadersQuery(0, WindowBlocks.HashOf(1), 2, 1));
        await AssertHeadersAsync(client, 33, 1, 3);

        // Two concurrent requests, two with the same ID, and one with ID zero.
        await AskHeadersAsync(client, 111, new HeadersQuery(0, WindowBlocks.HashOf(1), 2, 1));
        await AskHeadersAsync(client, 222, new HeadersQuery(0, WindowBlocks.HashOf(1), 4, 1));
        await AssertHeadersAsync(client, 111, 1, 3);
        await AssertHeadersAsync(client, 222, 1, 3, 5, 7);
        await AskHeadersAsync(client, 1234, new HeadersQuery(1, null, 2));
        await AskHeadersAsync(client, 1234, new HeadersQuery(33, null, 3));
        await AssertHeadersAsync(client, 1234, 1, 2);
        await AssertHeadersAsync(client, 1234, 33, 34, 35);
        await AskHeadersAsync(client, 0, new HeadersQuery(0, null, 2));
        await AssertHeadersAsync(client, 0, 0, 1);
    }

    [Fact]
    public async Task Repeated_header_requests_for_the_maximum_block_number_get_empty_responses()
    {
        ScriptedPeer client = await PeerAsync();
        for (ulong i = 0; i < 10; i++) await AskHeadersAsync(client, i, new HeadersQuery(ulong.MaxValue, null, 1));
        for (ulong i = 0; i < 10; i++) await AssertHeadersAsync(client, i);
    }

    [Fact]
    public async Task Known_bodies_are_served_and_receipt_and_transaction_responses_are_empty()
    {
        ScriptedPeer client = await PeerAsync();
        Hash32[] hashes = [WindowBlocks.HashOf(54), WindowBlocks.HashOf(75)];
        foreach ((EthMessageId question, EthMessageId answer, int count) in new[]
        {
            (EthMessageId.GetBlockBodies, EthMessageId.BlockBodies, 2),
            (EthMessageId.GetReceipts, EthMessageId.Receipts, 0),
            (EthMessageId.GetPooledTransactions, EthMessageId.PooledTransactions, 0),
        })
        {
            await NodeRig.SendAsync(client, question, HashesQuery.Write(55, hashes));
            (ulong id, byte[][] items) = await NodeRig.ReadAnswerAsync(client, answer);
            Assert.Equal(55UL, id);
            Assert.Equal(count, items.Length);
        }
    }

    [Theory]
    [InlineData(450, 460)]   // history that has expired
    [InlineData(470, 510)]   // blocks that we do not have
    public async Task Valid_block_range_update_is_accepted(ulong earliest, ulong latest)
    {
        ScriptedPeer client = await PeerAsync();
        await SendRangeAsync(client, new EthRange(earliest, latest, new Hash32(RandomNumberGenerator.GetBytes(32))));
        for (int i = 0; i < 10; i++)
        {
            await client.SendAsync(2, "c0");
            Assert.Equal(3, (await client.ReadAsync()).Id);
        }

        Assert.Equal(latest, _rig.Node.Peers.Single().Range.Latest);
    }

    [Fact]
    public async Task Block_range_update_with_earliest_above_latest_disconnects_with_SubprotocolError()
    {
        ScriptedPeer client = await PeerAsync();
        await SendRangeAsync(client, new EthRange(10, 8, WindowBlocks.HashOf(8)));
        Assert.Equal(DisconnectReason.SubprotocolError, await client.ReadReasonAsync());
    }

    [Theory]
    [InlineData(2_048, 64)]
    [InlineData(3, 65)]
    [InlineData(3, 128)]
    [InlineData(3, 2_048)]
    [InlineData(2_048, 2_048)]
    public async Task Hello_with_an_oversized_capability_name_or_key_ends_the_connection(int nameSize, int keySize)
    {
        (ScriptedPeer client, Task<ConnectResult> accepting) = await _rig.DialAsync();
        byte[] name = nameSize == 3 ? "eth"u8.ToArray() : RandomNumberGenerator.GetBytes(nameSize);
        byte[] key = RandomNumberGenerator.GetBytes(keySize);
        client.Key.PublicKey.Point[..Math.Min(64, keySize)].CopyTo(key);
        await client.SendAsync(0, WriteHello(name, key));

        Assert.Equal(0, (await client.ReadAsync()).Id);   // our Hello crosses theirs
        Assert.InRange((await client.ReadAsync()).Id, -1, 1);
        client.HangUp();
        Assert.Null((await accepting).Peer);
    }

    private static byte[] WriteHello(byte[] name, byte[] key)
    {
        byte[] hello = new byte[8_192];
        int pair = RlpWriter.StringSize(name) + 1, list = RlpWriter.HeaderSize(pair) + pair;
        RlpWriter writer = new(hello);
        writer.WriteListHeader(2 + RlpWriter.HeaderSize(list) + list + 1 + RlpWriter.StringSize(key));
        writer.WriteUInt64(5);
        writer.WriteString([]);
        writer.WriteListHeader(list);
        writer.WriteListHeader(pair);
        writer.WriteString(name);
        writer.WriteUInt64(69);
        writer.WriteUInt64(0);
        writer.WriteString(key);
        return hello[..writer.Written];
    }

    private async Task<ScriptedPeer> PeerAsync()
    {
        (ScriptedPeer client, Task<ConnectResult> accepting) = await _rig.DialAsync();
        await client.GreetAsync(new Capability("eth", 70), new Capability("eth", 69));

        // Timers for the node, its connection, the Status timeout, and the wait for the other side to send first.
        await _rig.Time.WhenArmedAsync(4, Token);
        _rig.Time.Advance(TimeSpan.FromSeconds(1));
        (int id, byte[] message) = await client.ReadAsync();
        Assert.Equal(NodeRig.FirstId, id);
        Assert.True(EthStatus.TryRead(message, out EthStatus status));
        Assert.Equal(NodeRig.Status, status);
        await NodeRig.SendStatusAsync(client, status);
        Assert.Null((await accepting).End);
        return client;
    }

    private static Task AskHeadersAsync(ScriptedPeer client, ulong id, HeadersQuery query) =>
        NodeRig.SendAsync(client, EthMessageId.GetBlockHeaders, query.Write(id));

    private static async Task AssertHeadersAsync(ScriptedPeer client, ulong expectedId, params int[] numbers)
    {
        (ulong id, byte[][] items) = await NodeRig.ReadAnswerAsync(client, EthMessageId.BlockHeaders);
        Assert.Equal(expectedId, id);
        Assert.Equal(numbers.Select(WindowBlocks.HashOf), items.Select(static item => Keccak256.Hash(item)));
    }

    private static Task SendRangeAsync(ScriptedPeer client, EthRange range) =>
        NodeRig.SendAsync(client, EthMessageId.BlockRangeUpdate, range.ToRlp());
}
