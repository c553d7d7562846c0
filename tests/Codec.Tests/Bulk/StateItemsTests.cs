using System.Buffers.Binary;
using OpSync.Codec.Bulk;
using OpSync.Codec.Primitives;
using OpSync.Codec.StateTrie;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Codec.Tests.Bulk;

public class StateItemsTests
{
    private static readonly byte[] End = [0, 0, 0, 0, (byte)BulkEnd.RateLimited, 250, 0, 0, 0];

    [Fact]
    public void Request_round_trips_and_every_truncation_is_rejected()
    {
        StateItemsRequest request = new(
            [.. Enumerable.Range(0, 3).Select(i => new StateItemKey(new Hash32(Seeds.Create(i).NextBytes(32)), i == 1))], 70_000);
        byte[] bytes = request.Write();
        Assert.True(StateItemsRequest.TryRead(bytes, out StateItemsRequest? read));
        Assert.Equal(request.Items, read!.Items);
        Assert.Equal(70_000, read.BytesMax);
        for (int length = 0; length < bytes.Length; length++)
            Assert.False(StateItemsRequest.TryRead(bytes.AsSpan(0, length), out _));

        Assert.False(StateItemsRequest.TryRead([.. bytes, 0], out _));
        Assert.False(StateItemsRequest.TryRead(new byte[StateItemsRequest.HeadSize], out _));
        bytes[StateItemsRequest.HeadSize] = 2;
        Assert.False(StateItemsRequest.TryRead(bytes, out _));
        bytes = new StateItemsRequest(new StateItemKey[StateItemsRequest.CountMax + 1], 1).Write();
        Assert.False(StateItemsRequest.TryRead(bytes, out _));
        Assert.False(StateItemsRequest.TryRead(new StateItemsRequest(request.Items, -1).Write(), out _));
    }

    [Fact]
    public void Response_marks_missing_items_and_every_truncation_is_rejected()
    {
        byte[] bytes = [0, .. Item([1, 2, 3]), 0xff, 0xff, 0xff, 0xff, .. Item([4]), .. End];
        Assert.Equal(BulkFault.None, StateItemsReply.Read(bytes, 4, out StateItemsReply? reply));
        Assert.Equal([[1, 2, 3], null, [4]], reply!.Items);
        Assert.Equal((BulkEnd.RateLimited, TimeSpan.FromMilliseconds(250)), (reply.End, reply.RetryAfter));
        for (int length = 0; length < bytes.Length; length++)
            Assert.Equal(BulkFault.Truncated, StateItemsReply.Read(bytes.AsSpan(0, length), 4, out _));

        byte[] refusal = BulkResponse.CreateError(BulkCode.RateLimited, TimeSpan.FromSeconds(1));
        Assert.Equal(BulkFault.None, StateItemsReply.Read(refusal, 4, out reply));
        Assert.Equal((BulkCode.RateLimited, TimeSpan.FromSeconds(1)), (reply!.Code, reply.RetryAfter));
    }

    [Fact]
    public void Invalid_response_returns_the_matching_fault()
    {
        byte[] one = [0, .. Item([1])], complete = [.. End];
        complete[4] = (byte)BulkEnd.Complete;
        Assert.Equal(BulkFault.TooMany, StateItemsReply.Read([.. one, .. Item([1]), .. End], 1, out _));
        Assert.Equal(BulkFault.TrailingBytes, StateItemsReply.Read([.. one, .. End, 0], 1, out _));
        Assert.Equal(BulkFault.Senseless, StateItemsReply.Read([0, .. End], 1, out _));
        Assert.Equal(BulkFault.Senseless, StateItemsReply.Read([.. one, .. complete], 2, out _));
        byte[] large = Item(new byte[StateItemsReply.ItemSizeMax + 1]);
        Assert.Equal(BulkFault.TooLarge, StateItemsReply.Read([0, .. large, .. End], 1, out _));
    }

    private static byte[] Item(byte[] bytes)
    {
        byte[] item = new byte[StateItemsReply.LengthSize + bytes.Length];
        BinaryPrimitives.WriteInt32LittleEndian(item, bytes.Length);
        bytes.CopyTo(item, StateItemsReply.LengthSize);
        return item;
    }
}
