using System.Security.Cryptography;
using System.Text;
using OpSync.Hosting.Configuration;
using OpSync.Libp2p.Identity;

namespace OpSync.Hosting;

/// <summary>The keys of a process for stored secrets.</summary>
/// <param name="Current">Encrypts. A silo derives it from <c>cluster.secret</c>, and <c>opsync up</c> from its identity.</param>
/// <param name="Previous">Only decrypt: those of a silo's <c>cluster.previousSecret</c> and of its key directory.</param>
internal sealed record EncryptionKeys(byte[] Current, IReadOnlyList<byte[]> Previous)
{
    /// <summary>The HKDF label. Stored data depends on it.</summary>
    private const string Label = "opsync stored secrets";

    private const int KeySize = 32;

    /// <summary>Derives the keys of a silo or of <c>opsync up</c>.</summary>
    /// <param name="own">Needed only outside a cluster.</param>
    /// <exception cref="IOException">The key directory cannot be read.</exception>
    /// <exception cref="UsageException">A file in the key directory is not a key.</exception>
    public static EncryptionKeys Of(ServiceConfig config, PeerIdentity? own)
    {
        if (config.Role == Role.Up) return new EncryptionKeys(own!.DeriveKey(Label), []);
        List<byte[]> previous = [];
        if (config.PreviousSecret is { } secret && secret.Reveal() != config.ClusterSecret!.Reveal())
            previous.Add(Derive(secret));

        // Earlier releases encrypted with these keys. One that was exported from a replaced secret must not encrypt again.
        foreach (string path in config.HasKeyDir ? ListKeyFiles(config) : [])
        {
            using PeerIdentity identity = IdentityFile.Load(path);
            previous.Add(identity.DeriveKey(Label));
        }

        return new EncryptionKeys(Derive(config.ClusterSecret!), previous);
    }

    private static string[] ListKeyFiles(ServiceConfig config) =>
        Directory.GetFiles(Path.GetDirectoryName(config.KeyFile)!, "opsync-silo-*.key");

    private static byte[] Derive(Secret secret) => HKDF.DeriveKey(
        HashAlgorithmName.SHA256, Encoding.UTF8.GetBytes(secret.Reveal()), KeySize, info: Encoding.UTF8.GetBytes(Label));
}
