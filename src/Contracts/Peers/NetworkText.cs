using System.Globalization;
using System.Net;
using System.Net.Sockets;

namespace OpSync.Contracts.Peers;

/// <summary>
/// Parses and formats IP addresses and subnets. Each network has exactly one canonical string, so the string can be used as a
/// key.
/// </summary>
/// <remarks>Examples: 192.0.2.7 and 192.0.2.0/24, 2001:db8::7 and 2001:db8::/32.</remarks>
public static class NetworkText
{
    /// <summary>Maximum input length in characters.</summary>
    public const int LengthMax = 64;

    private const int MappedBits = 96;
    private const string AddressCharacters = "0123456789abcdefABCDEF:.";

    /// <summary>Parses an address or a subnet. An address is treated as a network with a full-length prefix.</summary>
    /// <remarks>
    /// Bits after the prefix are ignored. An IPv4-mapped IPv6 address is parsed as IPv4. Short and octal IPv4 forms are rejected,
    /// because other programs interpret them differently.
    /// </remarks>
    public static bool TryParse(string text, out IPNetwork network)
    {
        network = default;
        if (text.Length > LengthMax) return false;
        int slash = text.IndexOf('/', StringComparison.Ordinal);
        ReadOnlySpan<char> front = slash < 0 ? text : text.AsSpan(0, slash);
        if (front.ContainsAnyExcept(AddressCharacters) || !IPAddress.TryParse(front, out IPAddress? address)) return false;
        if (address.AddressFamily == AddressFamily.InterNetwork && !front.SequenceEqual(address.ToString())) return false;
        int bits = Bits(address);
        if (slash >= 0
            && (!int.TryParse(text.AsSpan(slash + 1), NumberStyles.None, CultureInfo.InvariantCulture, out bits)
                || bits > Bits(address)))
        {
            return false;
        }

        network = Of(address, bits);
        return true;
    }

    /// <summary>Returns the network with the given prefix length that contains an address.</summary>
    /// <param name="address">Any address in the network.</param>
    /// <param name="prefixLength">0 to 32 for IPv4, 0 to 128 for IPv6.</param>
    public static IPNetwork Of(IPAddress address, int prefixLength)
    {
        if (address.IsIPv4MappedToIPv6 && prefixLength >= MappedBits) return Of(address.MapToIPv4(), prefixLength - MappedBits);
        byte[] bytes = address.GetAddressBytes();
        for (int i = 0; i < bytes.Length; i++) bytes[i] &= (byte)(0xff00 >> Math.Clamp(prefixLength - (i * 8), 0, 8));
        return new IPNetwork(new IPAddress(bytes), prefixLength);
    }

    /// <summary>Formats a network created by <see cref="Of"/> or <see cref="TryParse"/>.</summary>
    public static string Write(IPNetwork network) => IsAddress(network) ? network.BaseAddress.ToString() : network.ToString();

    /// <summary>True for a single address, false for a subnet.</summary>
    public static bool IsAddress(IPNetwork network) => network.PrefixLength == Bits(network.BaseAddress);

    private static int Bits(IPAddress address) => address.AddressFamily == AddressFamily.InterNetwork ? 32 : 128;
}
