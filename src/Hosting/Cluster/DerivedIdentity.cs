using System.Security.Cryptography;
using System.Text;
using OpSync.Hosting.Configuration;
using OpSync.Libp2p.Identity;

namespace OpSync.Hosting.Cluster;

/// <summary>The identity of a silo that has no key file, derived from <c>cluster.secret</c> and the silo's name.</summary>
internal static class DerivedIdentity
{
    /// <summary>
    /// The HKDF label, which differs from that of the encryption key. Operators put the resulting peer IDs in allowlists, so it
    /// must never change.
    /// </summary>
    private const string Label = "opsync silo identity ";

    /// <summary>
    /// Returns true if a silo derives its identity. That needs <c>cluster.siloName</c>, because the default name is the same for
    /// all silos of a host. An existing key file takes precedence, and so does <c>p2p.key</c>, which is created on first use.
    /// </summary>
    public static bool Applies(SettingValues values, string keyFile) =>
        values.Has(Settings.ClusterSecret) && values.Has(Settings.ClusterSiloName) && !values.Has(Settings.P2pKey)
        && IsMissing(keyFile);

    public static PeerIdentity Create(string clusterSecret, string siloName)
    {
        byte[] key = HKDF.DeriveKey(
            HashAlgorithmName.SHA256, Encoding.UTF8.GetBytes(clusterSecret), PeerIdentity.PrivateKeySize,
            info: Encoding.UTF8.GetBytes(Label + siloName));
        bool isKey = PeerIdentity.TryFromPrivateKey(KeyType.Secp256k1, key, out PeerIdentity? identity);
        CryptographicOperations.ZeroMemory(key);

        // About one in 2^128 numbers is not a secp256k1 key.
        return isKey ? identity! : throw new UsageException($"Failed to derive an identity for '{siloName}'. Rename the silo.");
    }

    /// <summary>Unlike <see cref="Path.Exists"/>, does not take a key in an unreadable directory for a missing one.</summary>
    private static bool IsMissing(string path)
    {
        try
        {
            _ = File.GetAttributes(path);
            return false;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return e is FileNotFoundException or DirectoryNotFoundException;
        }
    }
}
