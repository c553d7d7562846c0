using System.Runtime.InteropServices;
using OpSync.Codec.Primitives;

namespace OpSync.Codec.Keccak;

/// <summary>Incremental Keccak-256 that can produce a digest at any point. Not thread-safe.</summary>
/// <remarks>For a complete message, use <see cref="Keccak256"/>.</remarks>
public sealed class RunningKeccak256
{
    private readonly ulong[] _state = new ulong[KeccakPermutation.Words];
    private readonly byte[] _block = new byte[Keccak256.BlockSize];
    private int _filled;   // bytes of the block that are waiting for the rest of it; always less than a block

    /// <summary>Adds the next piece of the message.</summary>
    public void Append(ReadOnlySpan<byte> piece)
    {
        if (_filled > 0)
        {
            int taken = Math.Min(piece.Length, _block.Length - _filled);
            piece[..taken].CopyTo(_block.AsSpan(_filled));
            _filled += taken;
            piece = piece[taken..];
            if (_filled < _block.Length) return;
            Keccak256.Absorb(_state, _block);
        }

        int fullBlocksSize = piece.Length - piece.Length % _block.Length;
        if (fullBlocksSize > 0) Keccak256.Absorb(_state, piece[..fullBlocksSize]);
        piece[fullBlocksSize..].CopyTo(_block);
        _filled = piece.Length - fullBlocksSize;
    }

    /// <summary>The digest of all pieces so far. The state stays as it is, so more can follow.</summary>
    public Hash32 Digest()
    {
        Span<ulong> state = stackalloc ulong[KeccakPermutation.Words];
        _state.CopyTo(state);
        Span<byte> last = stackalloc byte[Keccak256.BlockSize];
        Keccak256.PadFinal(_block.AsSpan(0, _filled), default, last);
        Keccak256.Absorb(state, last);
        return new Hash32(MemoryMarshal.AsBytes(state)[..Hash32.Size]);
    }
}
