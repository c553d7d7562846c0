using System.Buffers.Binary;
using OpSync.Codec.Primitives;

namespace OpSync.Contracts.Surrogates;

/// <summary>A 32-byte hash as four words. Each word is read from its eight bytes as little-endian.</summary>
[GenerateSerializer, Immutable, Alias("opsync.hash32")]
public struct Hash32Surrogate
{
    /// <summary>Bytes 0 to 7.</summary>
    [Id(0)] public ulong A;

    /// <summary>Bytes 8 to 15.</summary>
    [Id(1)] public ulong B;

    /// <summary>Bytes 16 to 23.</summary>
    [Id(2)] public ulong C;

    /// <summary>Bytes 24 to 31.</summary>
    [Id(3)] public ulong D;
}

/// <summary>Carries <see cref="Hash32"/>, whose assembly does not reference Orleans, across a grain boundary.</summary>
[RegisterConverter]
public sealed class Hash32Converter : IConverter<Hash32, Hash32Surrogate>
{
    /// <inheritdoc/>
    public Hash32 ConvertFromSurrogate(in Hash32Surrogate surrogate)
    {
        Span<byte> bytes = stackalloc byte[Hash32.Size];
        BinaryPrimitives.WriteUInt64LittleEndian(bytes, surrogate.A);
        BinaryPrimitives.WriteUInt64LittleEndian(bytes[8..], surrogate.B);
        BinaryPrimitives.WriteUInt64LittleEndian(bytes[16..], surrogate.C);
        BinaryPrimitives.WriteUInt64LittleEndian(bytes[24..], surrogate.D);
        return new Hash32(bytes);
    }

    /// <inheritdoc/>
    public Hash32Surrogate ConvertToSurrogate(in Hash32 value)
    {
        ReadOnlySpan<byte> bytes = value.Bytes;
        return new Hash32Surrogate
        {
            A = BinaryPrimitives.ReadUInt64LittleEndian(bytes),
            B = BinaryPrimitives.ReadUInt64LittleEndian(bytes[8..]),
            C = BinaryPrimitives.ReadUInt64LittleEndian(bytes[16..]),
            D = BinaryPrimitives.ReadUInt64LittleEndian(bytes[24..]),
        };
    }
}
