using System.Buffers.Binary;
using Orleans.Storage;

namespace OpSync.Storage.GrainStorage;

/// <summary>Serializes grain state, in the same format for every database.</summary>
/// <remarks>
/// Every state is a class with the properties <c>int Version</c> and <c>byte[] Json</c>. Grains serialize the JSON themselves, so
/// that no other serializer determines the stored format. The stored bytes are the version (4 bytes, little-endian) followed by
/// the JSON.
/// </remarks>
public sealed class StateSerializer : IGrainStorageSerializer
{
    private const int HeaderLength = sizeof(int);

    /// <summary>The shared, thread-safe instance.</summary>
    public static StateSerializer Instance { get; } = new();

    /// <summary>Serializes a state.</summary>
    /// <exception cref="ArgumentOutOfRangeException">The result exceeds <see cref="IStateStore.PayloadMax"/>.</exception>
    public static byte[] Encode<T>(T state)
    {
        byte[] json = Shape<T>.GetJson(state) ?? [];
        byte[] payload = new byte[HeaderLength + json.Length];
        ArgumentOutOfRangeException.ThrowIfGreaterThan(payload.Length, IStateStore.PayloadMax);
        BinaryPrimitives.WriteInt32LittleEndian(payload, Shape<T>.GetVersion(state));
        json.CopyTo(payload, HeaderLength);
        return payload;
    }

    /// <summary>Deserializes a state.</summary>
    /// <exception cref="IOException">The bytes are not a valid state.</exception>
    public static T Decode<T>(ReadOnlySpan<byte> payload)
    {
        if (payload.Length < HeaderLength) throw new IOException($"A stored state has only {payload.Length} bytes.");
        T state = Create<T>();
        Shape<T>.SetVersion(state, BinaryPrimitives.ReadInt32LittleEndian(payload));
        Shape<T>.SetJson(state, payload[HeaderLength..].ToArray());
        return state;
    }

    /// <summary>Creates an empty state.</summary>
    public static T Create<T>() => Shape<T>.Create();

    public BinaryData Serialize<T>(T? input) => new(Encode(input ?? throw new ArgumentNullException(nameof(input))));

    public T Deserialize<T>(BinaryData input) => Decode<T>(input.ToMemory().Span);

    /// <summary>The two properties of a state class, looked up once.</summary>
    private static class Shape<T>
    {
        public static readonly Func<T> Create = typeof(T) is { IsClass: true, IsAbstract: false } type
            && type.GetConstructor([]) is not null
            ? Activator.CreateInstance<T>
            : throw new NotSupportedException($"State {typeof(T)} is not a class with a public constructor without parameters.");

        public static readonly Func<T, int> GetVersion = Accessor<Func<T, int>>("Version", typeof(int), write: false);
        public static readonly Action<T, int> SetVersion = Accessor<Action<T, int>>("Version", typeof(int), write: true);
        public static readonly Func<T, byte[]?> GetJson = Accessor<Func<T, byte[]?>>("Json", typeof(byte[]), write: false);
        public static readonly Action<T, byte[]> SetJson = Accessor<Action<T, byte[]>>("Json", typeof(byte[]), write: true);

        private static TDelegate Accessor<TDelegate>(string name, Type type, bool write) where TDelegate : Delegate
        {
            if (typeof(T).GetProperty(name, type) is not { CanRead: true, CanWrite: true } property)
            {
                throw new NotSupportedException(
                    $"State {typeof(T)} has no property '{name}' of type {type} that can be read and written.");
            }

            return (write ? property.SetMethod! : property.GetMethod!).CreateDelegate<TDelegate>();
        }
    }
}
