using OpSync.Grains.Documents;

namespace OpSync.Silo.Hosting;

/// <summary>Encrypts the secrets that a host stores outside of grains, in the same way as those of the grains.</summary>
/// <param name="keys">See <see cref="SiloSettings.SecretKeys"/>.</param>
public sealed class StoredSecrets(IReadOnlyList<byte[]> keys)
{
    private readonly SecretBox _box = new(keys);

    /// <summary>Returns null if there is no key.</summary>
    public byte[]? Encrypt(string name, byte[] json) => _box.HasKeys ? _box.Encrypt(name, json) : null;

    /// <summary>Returns null if no key decrypts the document.</summary>
    public byte[]? Decrypt(string name, byte[] stored) => _box.TryDecrypt(name, stored, out byte[]? json) ? json : null;
}
