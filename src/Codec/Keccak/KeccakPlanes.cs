using System.Runtime.CompilerServices;
using System.Runtime.Intrinsics;
using System.Runtime.Intrinsics.X86;
using Plane = System.Runtime.Intrinsics.Vector512<ulong>;

namespace OpSync.Codec.Keccak;

/// <summary>Takes blocks of one message into its state, with five words of the state in each 512-bit register. Blocks of one
/// message cannot be hashed side by side, but the words of a block can.</summary>
/// <remarks>
/// Register y holds the words (0, y) to (4, y) of the standard in its lanes 0 to 4. The lanes above hold anything, and are never
/// read. The step pi brings the word (p, y) to the row with y = p - 3 * row (mod 5). So a row is gathered without moving a word
/// to another lane: its word x is then in lane 3 * row + x, from where the step chi reads it.
/// </remarks>
internal static class KeccakPlanes
{
    // Truth tables of vpternlogq: bit 4a + 2b + c of the table is the result for the bits (a, b, c).
    private const byte Xor3Table = 0b1001_0110;
    private const byte ChiTable = 0b1101_0010;
    private const byte SelectTable = 0b1100_1010;

    /// <summary>Whether this processor supports AVX-512.</summary>
    public static bool IsSupported => Avx512F.IsSupported;

    /// <summary>Takes whole blocks into the state.</summary>
    /// <param name="state">The 25 words.</param>
    /// <param name="blocks">The words of the blocks, end to end.</param>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public static void Absorb(Span<ulong> state, ReadOnlySpan<ulong> blocks)
    {
        // Lane i of turn k is lane i + k.
        Plane turn1 = Vector512.Create(1ul, 2, 3, 4, 0, 0, 0, 0);
        Plane turn2 = Vector512.Create(2ul, 3, 4, 0, 1, 0, 0, 0);
        Plane turn3 = Vector512.Create(3ul, 4, 0, 1, 2, 0, 0, 0);
        Plane turn4 = Vector512.Create(4ul, 0, 1, 2, 3, 0, 0, 0);

        // Rotation amounts of the rho step, in the lane order of a gathered row.
        Plane rho0 = Vector512.Create(0ul, 44, 43, 21, 14, 0, 0, 0);
        Plane rho1 = Vector512.Create(3ul, 45, 61, 28, 20, 0, 0, 0);
        Plane rho2 = Vector512.Create(18ul, 1, 6, 25, 8, 0, 0, 0);
        Plane rho3 = Vector512.Create(36ul, 10, 15, 56, 27, 0, 0, 0);
        Plane rho4 = Vector512.Create(41ul, 2, 62, 55, 39, 0, 0, 0);

        Plane lane0 = Lanes(0), lane1 = Lanes(1), lane2 = Lanes(2), lane3 = Lanes(3), lane4 = Lanes(4);
        Plane lanes01 = lane0 | lane1, lanes12 = lane1 | lane2, lanes23 = lane2 | lane3;
        Plane lanes34 = lane3 | lane4, lanes40 = lane4 | lane0;

        Plane a0 = Vector512.Create<ulong>(state[..8]);
        Plane a1 = Vector512.Create<ulong>(state[5..13]);
        Plane a2 = Vector512.Create<ulong>(state[10..18]);
        Plane a3 = Vector512.Create<ulong>(state[15..23]);
        Plane a4 = Avx512F.PermuteVar8x64(Vector512.Create<ulong>(state[17..25]), Vector512.Create(3ul, 4, 5, 6, 7, 0, 0, 0));

        for (; blocks.Length >= Keccak256.BlockWords; blocks = blocks[Keccak256.BlockWords..])
        {
            Plane last = Vector512.Create(blocks[9..Keccak256.BlockWords]);
            a0 ^= Vector512.Create(blocks[..8]);
            a1 ^= Vector512.Create(blocks[5..13]);
            a2 ^= Avx512F.PermuteVar8x64(last, Vector512.Create(1ul, 2, 3, 4, 5, 0, 0, 0));
            a3 ^= Avx512F.PermuteVar8x64x2(last, Vector512.Create(6ul, 7, 8, 8, 8, 8, 8, 8), Plane.Zero);

            foreach (ulong constant in KeccakPermutation.RoundConstants)
            {
                Plane sums = Xor3(Xor3(a0, a1, a2), a3, a4);
                Plane left = Avx512F.PermuteVar8x64(sums, turn4);
                Plane right = Avx512F.RotateLeft(Avx512F.PermuteVar8x64(sums, turn1), 1);

                Plane b0 = Select(lane4, a4, Select(lanes01, Select(lane0, a0, a1), Select(lane2, a2, a3)));
                Plane b1 = Select(lane2, a4, Select(lanes34, Select(lane3, a0, a1), Select(lane0, a2, a3)));
                Plane b2 = Select(lane0, a4, Select(lanes12, Select(lane1, a0, a1), Select(lane3, a2, a3)));
                Plane b3 = Select(lane3, a4, Select(lanes40, Select(lane4, a0, a1), Select(lane1, a2, a3)));
                Plane b4 = Select(lane1, a4, Select(lanes23, Select(lane2, a0, a1), Select(lane4, a2, a3)));
                b0 = Avx512F.RotateLeftVariable(Xor3(b0, left, right), rho0);
                b1 = Avx512F.RotateLeftVariable(Xor3(b1, left, right), rho1);
                b2 = Avx512F.RotateLeftVariable(Xor3(b2, left, right), rho2);
                b3 = Avx512F.RotateLeftVariable(Xor3(b3, left, right), rho3);
                b4 = Avx512F.RotateLeftVariable(Xor3(b4, left, right), rho4);

                a0 = Chi(b0, Turn(b0, turn1), Turn(b0, turn2)) ^ Vector512.CreateScalar(constant);
                a1 = Chi(Turn(b1, turn3), Turn(b1, turn4), b1);
                a2 = Chi(Turn(b2, turn1), Turn(b2, turn2), Turn(b2, turn3));
                a3 = Chi(Turn(b3, turn4), b3, Turn(b3, turn1));
                a4 = Chi(Turn(b4, turn2), Turn(b4, turn3), Turn(b4, turn4));
            }
        }

        // Each one overwrites what the one before has written behind its five words.
        a0.CopyTo(state);
        a1.CopyTo(state[5..]);
        a2.CopyTo(state[10..]);
        a3.CopyTo(state[15..]);
        Avx512F.PermuteVar8x64x2(a3, Vector512.Create(2ul, 3, 4, 8, 9, 10, 11, 12), a4).CopyTo(state[17..]);
    }

    private static Plane Lanes(int lane) => Plane.Zero.WithElement(lane, ulong.MaxValue);

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static Plane Turn(Plane a, Plane lanes) => Avx512F.PermuteVar8x64(a, lanes);

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static Plane Xor3(Plane a, Plane b, Plane c) => Avx512F.TernaryLogic(a, b, c, Xor3Table);

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static Plane Chi(Plane a, Plane b, Plane c) => Avx512F.TernaryLogic(a, b, c, ChiTable);

    /// <summary>The bits of <paramref name="a"/> where the mask has ones, else those of <paramref name="b"/>.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static Plane Select(Plane mask, Plane a, Plane b) => Avx512F.TernaryLogic(mask, a, b, SelectTable);
}
