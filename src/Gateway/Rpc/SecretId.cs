using System.Security.Cryptography;

namespace OpSync.Gateway.Rpc;

/// <summary>Generates unguessable IDs for filters and subscriptions.</summary>
internal static class SecretId
{
    private const int Size = 16;

    /// <summary>
    /// Returns a new ID. Its first digit is never zero, because some clients parse IDs as numbers and drop leading zeros.
    /// </summary>
    public static string New()
    {
        byte[] id = RandomNumberGenerator.GetBytes(Size);
        id[0] |= 0x80;
        return $"0x{Convert.ToHexStringLower(id)}";
    }
}
