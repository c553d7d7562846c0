using OpSync.Grains.Documents;

namespace OpSync.Silo.Hosting;

/// <summary>Encrypts the secrets that a host stores outside of grains, in the same way as those of the grains.</summary>
/// <param name="keys">32-byte keys. Encrypting needs at least one.</param>
public sealed class StoredSecrets(IReadOnlyList<byte[]> keys)
{
    /// <summary>The HKDF label of the keys. Stored data depends on it.</summary>
    public const string KeyLabel = "opsync stored secrets";

    private readonly SecretBox _box = new(keys);

    /// <summary>Returns the key with which a silo encrypts.</summary>
    public static byte[] KeyOf(SiloSettings silo) => silo.SecretKey ?? silo.Identity.DeriveKey(KeyLabel);

    public byte[] Encrypt(string name, byte[] json) => _box.Encrypt(name, json);

    /// <summary>Returns null if no key decrypts the document.</summary>
    public byte[]? Decrypt(string name, byte[] stored) => _box.TryDecrypt(name, stored, out byte[]? json) ? json : null;
}
