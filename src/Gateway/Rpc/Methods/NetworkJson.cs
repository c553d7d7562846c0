using System.Net;
using System.Net.Sockets;
using System.Numerics;
using System.Text.Json;
using OpSync.Contracts.Peers;

namespace OpSync.Gateway.Rpc.Methods;

/// <summary>
/// Reads and writes addresses and subnets in op-node's RPC format, that of Go's net package: an address as a string, a subnet as
/// <c>{"IP": "192.0.2.0", "Mask": "////AA=="}</c> with the 4-byte or 16-byte mask in base64.
/// </summary>
internal static class NetworkJson
{
    private const int V4Size = 4;
    private const int V6Size = 16;

    public static bool TryReadAddress(JsonElement value, out IPNetwork network)
    {
        network = default;
        return value.ValueKind == JsonValueKind.String && value.GetString() is { } text
            && !text.Contains('/', StringComparison.Ordinal) && NetworkText.TryParse(text, out network);
    }

    /// <summary>Reads a subnet. For an IPv4 address with a 16-byte mask, the last 4 bytes are used.</summary>
    public static bool TryReadSubnet(JsonElement value, out IPNetwork network)
    {
        network = default;
        if (value.ValueKind != JsonValueKind.Object || !value.TryGetProperty("IP"u8, out JsonElement ip)
            || !TryReadAddress(ip, out IPNetwork address))
        {
            return false;
        }

        Span<byte> mask = stackalloc byte[V6Size + 2];   // base64 decodes in groups of 3 bytes
        if (!value.TryGetProperty("Mask"u8, out JsonElement encoded) || encoded.ValueKind != JsonValueKind.String
            || !Convert.TryFromBase64String(encoded.GetString()!, mask, out int size))
        {
            return false;
        }

        bool isV4 = address.BaseAddress.AddressFamily == AddressFamily.InterNetwork;
        if (size != V6Size && !(isV4 && size == V4Size)) return false;
        ReadOnlySpan<byte> bits = isV4 ? mask[(size - V4Size)..size] : mask[..size];
        int prefix = 0;
        foreach (byte b in bits) prefix += BitOperations.PopCount(b);
        network = NetworkText.Of(address.BaseAddress, prefix);
        return bits.SequenceEqual(Mask(prefix, bits.Length));
    }

    public static void WriteSubnet(Utf8JsonWriter writer, IPNetwork network)
    {
        writer.WriteStartObject();
        writer.WriteString("IP"u8, network.BaseAddress.ToString());
        writer.WriteBase64String(
            "Mask"u8,
            Mask(network.PrefixLength, network.BaseAddress.AddressFamily == AddressFamily.InterNetwork ? V4Size : V6Size));
        writer.WriteEndObject();
    }

    private static byte[] Mask(int prefix, int size)
    {
        byte[] mask = new byte[size];
        for (int i = 0; i < size; i++) mask[i] = (byte)(0xff00 >> Math.Clamp(prefix - (i * 8), 0, 8));
        return mask;
    }
}
