using OpSync.Codec.OpStack;
using OpSync.Codec.Snappy;
using OpSync.Demo.Samples;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Codec.Tests.OpStack;

public class PayloadResponseReaderTests
{
    private static readonly SampleChain Chain = new(new SampleChainOptions { Profile = SampleProfile.Small });
    private static readonly SampleBlock Block = Chain.Blocks(3).Last();
    private static readonly byte[] Response = Block.ToWire();

    [Theory]
    [InlineData(new byte[] { }, PayloadFault.Empty, false)]
    [InlineData(new byte[] { 1 }, PayloadFault.NotFound, false)]
    [InlineData(new byte[] { 1, 0 }, PayloadFault.NotFound, false)]
    [InlineData(new byte[] { 2 }, PayloadFault.InvalidRequest, false)]
    [InlineData(new byte[] { 3 }, PayloadFault.ServerError, false)]
    [InlineData(new byte[] { 4 }, PayloadFault.ServerError, false)]
    [InlineData(new byte[] { 255, 1, 2, 3 }, PayloadFault.ServerError, false)]
    [InlineData(new byte[] { 0 }, PayloadFault.Truncated, false)]
    [InlineData(new byte[] { 0, 1, 0, 0 }, PayloadFault.Truncated, false)]
    [InlineData(new byte[] { 0, 1, 0, 0, 0 }, PayloadFault.Truncated, false)]
    [InlineData(new byte[] { 0, 1, 0, 0, 0, 1, 2, 3 }, PayloadFault.BadSnappy, true)]
    public void Short_response_returns_the_matching_fault(byte[] response, PayloadFault fault, bool isMalformed)
    {
        Assert.Equal(fault, new PayloadResponseReader(Chain.Spec).Read(response, 3, out _));
        Assert.Equal(isMalformed, fault.IsMalformed());
    }

    [Theory]
    [InlineData(0, PayloadFault.WrongFork)]
    [InlineData(1, PayloadFault.None)]
    [InlineData(2, PayloadFault.UnknownVersion)]
    [InlineData(3, PayloadFault.UnknownVersion)]
    public void Isthmus_block_is_accepted_only_with_wire_version_1(byte version, PayloadFault expected)
    {
        byte[] response = [.. Response];
        response[1] = version;
        PayloadResponseReader reader = new(Chain.Spec);
        Assert.Equal(expected, reader.Read(response, 3, out _));

        // We serve the same bytes that op-node would.
        if (expected == PayloadFault.None) Assert.Equal(Response, reader.ToWire(response));
    }

    [Fact]
    public void Uncompressed_response_is_validated_like_the_compressed_one()
    {
        byte[] good = [.. Response.AsSpan(0, PayloadByNumber.ResponseHeaderSize), .. Block.Ssz];
        PayloadResponseReader ofPacked = new(Chain.Spec), ofPlain = new(Chain.Spec);
        byte[] wire = new byte[PayloadResponse.EncodedSizeMax(good.Length)];
        int accepted = 0;
        for (int round = 0; round < Rounds.Of(3_000, 100_000); round++)
        {
            Random random = Seeds.Create(round);
            byte[] plain = [.. good];
            for (int i = random.Next(3); i > 0; i--) plain[random.Next(plain.Length)] = (byte)random.Next(256);
            if (random.Next(5) == 0) plain = plain[..random.Next(PayloadByNumber.ResponseHeaderSize, plain.Length)];
            byte[] packed = PayloadResponse.Pack(plain);

            PayloadFault fault = ofPacked.Read(packed, 3, out BlockInfo expected);

            Assert.Equal(fault, ofPlain.Read(plain, 3, out BlockInfo facts, isPlain: true));
            Assert.Equal(expected, facts);
            Assert.Equal(ofPacked.Header, ofPlain.Header);
            if (fault == PayloadFault.None) Assert.Equal(packed, wire[..ofPlain.WriteWire(wire)]);
            else Assert.Equal(ofPacked.FindRulesMismatch(packed, 3), ofPlain.FindRulesMismatch(plain, 3, isPlain: true));
            if (fault == PayloadFault.None) accepted++;
        }

        Assert.True(accepted > 100);
    }

    [Fact]
    public void Timestamp_from_another_hardfork_is_rejected_despite_a_correct_hash()
    {
        // Canyon activates at block 10, so block 9 must not have a Canyon timestamp.
        Assert.True(ForkSchedule.TryCreate([0, 0, 120], out ForkSchedule? forks, out _));
        ChainSpec chain = new(1, default, 100, default, forks, new BlockTime(0, 2_000));
        PayloadResponseReader reader = new(chain);
        Assert.Equal(PayloadFault.None, Read(9, 118));
        Assert.Equal(PayloadFault.None, Read(9, 119));
        Assert.Equal(PayloadFault.WrongFork, Read(9, 120));

        PayloadFault Read(ulong number, ulong timestamp)
        {
            ExecutionPayload payload = new() { BlockNumber = number, Timestamp = timestamp };
            payload.BlockHash = payload.ComputeBlockHash(PayloadVersion.V1);
            return reader.Read(PayloadResponse.Encode(payload.ToSsz(PayloadVersion.V1), PayloadVersion.V1), number, out _);
        }
    }

    [Fact]
    public void Expected_payload_version_at_a_height_accounts_for_a_block_time_change()
    {
        Assert.True(ForkSchedule.TryCreate([0, 0, 120], out ForkSchedule? forks, out _));
        ChainSpec chain = new(1, default, 100, default, forks, new BlockTime(0, 1_000), new BlockTime(10, 500));
        ExecutionPayload payload = new() { BlockNumber = 29, Timestamp = 119 };
        payload.BlockHash = payload.ComputeBlockHash(PayloadVersion.V1);
        byte[] response = PayloadResponse.Encode(payload.ToSsz(PayloadVersion.V1), PayloadVersion.V1);
        Assert.Equal(PayloadFault.None, new PayloadResponseReader(chain).Read(response, 29, out _));
    }

    [Fact]
    public void Empty_transaction_is_rejected_despite_a_correct_hash()
    {
        foreach (int empty in new[] { 0, 1, 2 })
        {
            ExecutionPayload payload = ExecutionPayload.From(View(Block));
            for (int i = 0; i < 3; i++) payload.Transactions.Insert(0, i == empty ? default : new byte[] { 1 });
            Assert.Equal(PayloadFault.EmptyTransaction, Reread(payload));
        }

        ExecutionPayload last = ExecutionPayload.From(View(Block));
        last.Transactions.Add(default);
        Assert.Equal(PayloadFault.EmptyTransaction, Reread(last));

        static PayloadFault Reread(ExecutionPayload payload)
        {
            payload.BlockHash = payload.ComputeBlockHash(PayloadVersion.V4);
            byte[] response = PayloadResponse.Encode(payload.ToSsz(PayloadVersion.V4), PayloadVersion.V4);
            return new PayloadResponseReader(Chain.Spec).Read(response, 3, out _);
        }
    }

    [Fact]
    public void Withdrawal_appended_to_a_valid_block_is_rejected()
    {
        byte[] response = PayloadResponse.Encode([.. Block.Ssz, .. new byte[44]], PayloadVersion.V4);
        Assert.Equal(PayloadFault.HasWithdrawals, new PayloadResponseReader(Chain.Spec).Read(response, 3, out _));
    }

    [Fact]
    public void Modified_content_is_reported_as_a_wrong_hash()
    {
        byte[] ssz = [.. Block.Ssz];
        ssz[^1] ^= 1;
        byte[] response = PayloadResponse.Encode(ssz, PayloadVersion.V4);
        PayloadResponseReader reader = new(Chain.Spec);
        Assert.Equal(PayloadFault.WrongHash, reader.Read(response, 3, out BlockInfo facts));
        Assert.Equal(default, facts);
        Assert.Throws<InvalidOperationException>(() => reader.ToWire(response));
    }

    [Fact]
    public void Framing_with_skippable_chunks_is_accepted_and_normalized()
    {
        byte[] skippable = [0x80, 3, 0, 0, 1, 2, 3];
        byte[] response = [.. Response, .. skippable];
        PayloadResponseReader reader = new(Chain.Spec);
        Assert.Equal(PayloadFault.None, reader.Read(response, 3, out _));
        Assert.Equal(Response, reader.ToWire(response));
    }

    [Fact]
    public void Framing_in_tiny_chunks_is_accepted_and_normalized()
    {
        List<byte> response = [0, 1, 0, 0, 0, 0xff, 6, 0, 0, .. "sNaPpY"u8];
        for (int i = 0; i < Block.Ssz.Length; i += 10)
        {
            byte[] piece = new byte[SnappyFraming.EncodedSizeMax(10)];
            int size = SnappyFraming.Encode(Block.Ssz.AsSpan(i, Math.Min(10, Block.Ssz.Length - i)), piece);
            response.AddRange(piece.AsSpan(10..size));
        }

        PayloadResponseReader reader = new(Chain.Spec);
        Assert.Equal(PayloadFault.None, reader.Read([.. response], 3, out _));
        Assert.Equal(Response, reader.ToWire([.. response]));
    }

    [Fact]
    public void Response_and_content_are_limited_to_ten_mebibytes()
    {
        PayloadResponseReader reader = new(Chain.Spec);
        Assert.Equal(PayloadFault.TooLarge, reader.Read(new byte[PayloadByNumber.SizeMax + 1], 3, out _));

        byte[] bomb = PayloadResponse.Encode(new byte[PayloadByNumber.SizeMax + 1], PayloadVersion.V4);
        Assert.True(bomb.Length < 1_000_000);
        Assert.Equal(PayloadFault.TooLarge, reader.Read(bomb, 3, out _));
    }

    [Fact]
    public void Response_cut_at_a_chunk_boundary_is_truncated_not_malformed()
    {
        foreach (Fork fork in new[] { Fork.Regolith, Fork.Canyon, Fork.Isthmus })
        {
            SampleChain chain = new(new SampleChainOptions { Profile = SampleProfile.Huge, Fork = fork });
            SampleBlock block = chain.Blocks(1).Single();
            PayloadResponseReader reader = new(chain.Spec);
            for (int length = 0; length < block.Ssz.Length; length += SnappyFraming.ChunkContentMax)
            {
                byte[] cut = PayloadResponse.Encode(block.Ssz.AsSpan(0, length), block.Facts.Version);
                Assert.Equal(PayloadFault.Truncated, reader.Read(cut, 1, out _));
            }
        }
    }

    [Fact]
    public void Request_is_eight_bytes_little_endian()
    {
        byte[] request = new byte[PayloadByNumber.RequestSize];
        PayloadByNumber.WriteRequest(0x0102030405060708, request);
        Assert.Equal([8, 7, 6, 5, 4, 3, 2, 1], request);
        Assert.True(PayloadByNumber.TryReadRequest(request, out ulong number));
        Assert.Equal(0x0102030405060708ul, number);
        Assert.True(PayloadByNumber.TryReadRequest([.. request, 1, 2], out _));
        for (int length = 0; length < request.Length; length++)
            Assert.False(PayloadByNumber.TryReadRequest(request.AsSpan(0, length), out _));
    }

    [Fact]
    public void Protocol_ids_contain_the_chain_id()
    {
        Assert.Equal("/opstack/req/payload_by_number/10/0", PayloadByNumber.ProtocolId(10));
        Assert.Equal("/opstack/req/payload_by_number/10/0/", PayloadByNumber.ProtocolIdOfSpec(10));
    }

    private static ExecutionPayloadView View(SampleBlock block)
    {
        Assert.Equal(PayloadFault.None, ExecutionPayloadView.Read(block.Ssz, block.Facts.Version, out ExecutionPayloadView view));
        return view;
    }
}
