using System.Text.Json;
using OpSync.Codec.Bulk;
using OpSync.Codec.Keccak;
using OpSync.Codec.Primitives;
using OpSync.Codec.Receipts;
using OpSync.Codec.StateTrie;
using OpSync.Contracts.Fetching;
using OpSync.Silo.Fetching;
using OpSync.SiloKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Silo.Tests.Fetching;

/// <summary>Response verification and fault attribution.</summary>
public sealed class PeerRequestTests
{
    private static readonly byte[] One = [1], s_two = [2], s_large = new byte[600];

    private static readonly GetStateItemsRequest State = new([Key(One, false), Key(s_two, true), Key(s_large, true)]);

    [Fact]
    public void State_items_may_arrive_in_any_order_and_with_gaps()
    {
        PeerResponse answer = FetchOutcomes.From(State.Check([s_large, null, One]));
        StateItemsResponse found = Assert.IsType<StateItemsResponse>(answer.Value);
        Assert.Equal((FetchOutcome.Good, 3), (answer.Outcome, found.Covered));
        Assert.Equal([State.Items[2].Hash, State.Items[0].Hash], found.Hashes);
    }

    [Fact]
    public void Unrequested_item_is_a_hash_mismatch_and_earlier_items_are_kept()
    {
        PeerResponse answer = FetchOutcomes.From(State.Check([One, [3], s_two]), isOwnForm: false);
        Assert.Equal(FetchOutcome.HashMismatch, answer.Outcome);
        Assert.Equal([State.Items[0].Hash], Assert.IsType<StateItemsResponse>(answer.Value).Hashes);
        Assert.Equal(FetchOutcome.HashMismatch, FetchOutcomes.From(State.Check([One, One])).Outcome);
    }

    [Fact]
    public void Block_of_another_branch_or_an_unreadable_block_is_not_misbehavior()
    {
        byte[] wire = TestChain.Right.WireAt(7);
        Assert.Equal(FetchOutcome.Good, OutcomeOf(new GetBlockRequest(7, TestChain.Right.HashAt(7)), wire));
        Assert.Equal(FetchOutcome.NotFound, OutcomeOf(new GetBlockRequest(7, TestChain.Wrong.HashAt(7)), wire));
        Assert.Equal(FetchOutcome.Failed, OutcomeOf(new GetBlockRequest(8), wire));
        Assert.Equal(FetchOutcome.NotFound, OutcomeOf(new GetBlockRequest(7), [1]));
    }

    [Fact]
    public void Header_hash_mismatch_is_Malformed_if_the_data_source_encoded_it_and_NotFound_otherwise()
    {
        byte[] bytes = new byte[HeadersWriter.SizeMax(1)];
        HeadersWriter writer = new(bytes);
        writer.Commit(HeaderExtractor.Extract(
            TestChain.Wrong.Spec, TestChain.Wrong.WireAt(9), TestChain.Wrong.IdAt(9), writer.Next));
        writer.End(BulkEnd.Complete, default);

        ParsedResponse found = new GetHeadersRequest(9, TestChain.Right.HashAt(9), 1).Check(
            bytes.AsSpan(0, writer.Written), TestChain.Right.Spec);
        Assert.Equal(FetchOutcome.Malformed, FetchOutcomes.From(found).Outcome);
        Assert.Equal(FetchOutcome.NotFound, FetchOutcomes.From(found, isOwnForm: false).Outcome);
    }

    /// <summary>
    /// Clients (op-geth, reth) respond differently for blocks that they do not have. None of these responses is misbehavior.
    /// </summary>
    [Fact]
    public void Receipts_are_matched_to_blocks_by_their_receipts_roots()
    {
        int[] numbers = [DevnetReceipts.Canyon - 1, DevnetReceipts.Canyon + 1, DevnetBlocks.Last];
        byte[][] lists = [.. numbers.Select(static n => ReceiptList.Write(DevnetReceipts.Of(n)!))];
        GetReceiptsRequest question = new([.. numbers.Select(static n => new ReceiptsBlockRef(DevnetBlocks.Ids[n], RootOf(n)))]);
        byte[] empty = [0xc0], cheaper = ReceiptList.Write(
            [.. DevnetReceipts.Of(numbers[2])!.Select(static r => r with { CumulativeGasUsed = r.CumulativeGasUsed - 1 })]);
        byte[] plain = ReceiptList.Write(
            [.. DevnetReceipts.Of(numbers[2])!.Select(static r => r with { DepositVersion = null })]);

        AssertFound(FetchOutcome.Good, "012", lists);
        AssertFound(FetchOutcome.Good, "02", lists[0], lists[2]);          // one is omitted
        AssertFound(FetchOutcome.Good, "02", lists[0], empty, lists[2]);   // or empty
        AssertFound(FetchOutcome.NotFound, "");
        AssertFound(FetchOutcome.NotFound, "", empty);
        AssertFound(FetchOutcome.Failed, "0", lists[0], cheaper);          // it may have a field that OpSync does not know
        AssertFound(FetchOutcome.Failed, "0", lists[0], plain);            // it omits a field, as some providers do
        AssertFound(FetchOutcome.Failed, "0", lists[0], [0xc1, 0x05]);

        void AssertFound(FetchOutcome outcome, string places, params byte[][] answer)
        {
            PeerResponse response = FetchOutcomes.From(question.Check(answer.Select(static l => (ReadOnlyMemory<byte>)l)));
            byte[]?[] found = (response.Value as ReceiptsResponse)?.Lists ?? [];
            string given = string.Concat(Enumerable.Range(0, found.Length).Where(i => found[i] is not null));
            Assert.Equal((outcome, places), (response.Outcome, given));
        }

        static Hash32 RootOf(int number)
        {
            using JsonDocument block = JsonDocument.Parse(DevnetBlocks.Find($"0x{number:x}")!);
            return Hash32.Parse(block.RootElement.GetProperty("receiptsRoot").GetString()!);
        }
    }

    private static FetchOutcome OutcomeOf(PeerRequest question, byte[] answer) =>
        FetchOutcomes.From(question.Check(answer, TestChain.Right.Spec)).Outcome;

    private static StateItemKey Key(byte[] bytes, bool isCode) => new(Keccak256.Hash(bytes), isCode);
}
