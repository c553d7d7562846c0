using System.Runtime.InteropServices;
using OpSync.Libp2p.Protocols.RequestResponse;
using Xunit;

namespace OpSync.Libp2p.Tests.Protocols;

public sealed class PooledResponseTests
{
    /// <summary>The memory budget counts a response's length, so its buffer must not be much larger.</summary>
    [Theory]
    [InlineData(1, 2_048)]
    [InlineData(65_536, 65_536)]
    [InlineData(65_537, 73_728)]
    [InlineData(130_000, 131_072)]
    [InlineData(524_288, 524_288)]
    [InlineData(524_289, 524_289)]
    public void Buffer_exceeds_the_response_by_less_than_one_step(int length, int expected)
    {
        using PooledResponse response = PooledResponse.Rent(length);

        Assert.Equal((length, expected), (response.Memory.Length, BufferOf(response).Length));
        Assert.Equal(length > ResponseBufferPool.SizeMax, response.Exact is not null);
    }

    [Fact]
    public void Large_buffer_is_reused_after_other_sizes_have_filled_the_pool()
    {
        for (int i = 0; i < 100; i++) ResponseBufferPool.Return(GC.AllocateUninitializedArray<byte>(ResponseBufferPool.SizeMax));

        // Eviction takes each size in turn, so a few of these may be new.
        HashSet<byte[]> buffers = [];
        for (int i = 0; i < 1_000; i++)
        {
            using PooledResponse response = PooledResponse.Rent(490_000);
            buffers.Add(BufferOf(response));
        }

        Assert.InRange(buffers.Count, 1, 200);
    }

    private static byte[] BufferOf(PooledResponse response)
    {
        Assert.True(MemoryMarshal.TryGetArray(response.Memory, out ArraySegment<byte> segment));
        return segment.Array!;
    }
}
