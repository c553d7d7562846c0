using System.Security.Cryptography;
using System.Text;
using OpSync.Hosting.Configuration;
using OpSync.Libp2p.Identity;
using OpSync.Silo.Hosting;

namespace OpSync.Hosting;

/// <summary>The keys of a silo for stored secrets.</summary>
/// <param name="Current">The key of <c>cluster.secret</c>, which encrypts.</param>
/// <param name="Previous">Only decrypt: those of <c>cluster.previousSecret</c> and of the key directory.</param>
internal sealed record EncryptionKeys(byte[] Current, IReadOnlyList<byte[]> Previous)
{
    private const int KeySize = 32;

    /// <exception cref="IOException">The key directory cannot be read.</exception>
    /// <exception cref="UsageException">A file in the key directory is not a key.</exception>
    public static EncryptionKeys Of(ServiceConfig config)
    {
        List<byte[]> previous = [];
        if (config.PreviousSecret is { } secret && secret.Reveal() != config.ClusterSecret!.Reveal())
            previous.Add(Derive(secret));

        // Earlier releases encrypted with these keys. One that was exported from a replaced secret must not encrypt again.
        foreach (string path in config.HasKeyDir ? ListKeyFiles(config) : [])
        {
            using PeerIdentity identity = IdentityFile.Load(path);
            previous.Add(identity.DeriveKey(StoredSecrets.KeyLabel));
        }

        return new EncryptionKeys(Derive(config.ClusterSecret!), previous);
    }

    private static string[] ListKeyFiles(ServiceConfig config) =>
        Directory.GetFiles(Path.GetDirectoryName(config.KeyFile)!, "opsync-silo-*.key");

    private static byte[] Derive(Secret secret) => HKDF.DeriveKey(
        HashAlgorithmName.SHA256, Encoding.UTF8.GetBytes(secret.Reveal()), KeySize,
        info: Encoding.UTF8.GetBytes(StoredSecrets.KeyLabel));
}
