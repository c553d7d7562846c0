using System.Diagnostics.CodeAnalysis;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;

namespace OpSync.Grains.Documents;

/// <summary>Seals documents that have keys and passwords in them: nobody reads these in a database or a copy of one.</summary>
/// <remarks>
/// <code>{"Keys":[the document's own key, sealed with each key of the service],"Text":the document, sealed with its own key}
/// sealed = nonce, 12 bytes | tag, 16 | AES-256-GCM</code>
/// So the keys of a service may change one after the other. The grain's name is authenticated, too: no document can take the
/// place of another one.
/// </remarks>
/// <param name="keys">32 bytes each, which all silos have; none where they share none, and then documents stay as they
/// are.</param>
public sealed class SecretBox(IReadOnlyList<byte[]> keys)
{
    private const int KeySize = 32, NonceSize = 12, TagSize = 16, HeadSize = NonceSize + TagSize;

    /// <summary>False where documents stay as they are.</summary>
    public bool HasKeys => keys.Count > 0;

    /// <summary>The document as it may be stored.</summary>
    public byte[] Encrypt(string name, byte[] json)
    {
        if (!HasKeys) return json;
        byte[] dataKey = RandomNumberGenerator.GetBytes(KeySize);
        return JsonSerializer.SerializeToUtf8Bytes(
            new SealedDocument([.. keys.Select(k => Encrypt(k, name, dataKey))], Encrypt(dataKey, name, json)),
            StateJson.Default.SealedDocument);
    }

    /// <summary>Reads what <see cref="Encrypt(string, byte[])"/> has made, or a document that was never sealed.</summary>
    /// <returns>False if no key of the service opens it.</returns>
    public bool TryDecrypt(string name, byte[] stored, [NotNullWhen(true)] out byte[]? json)
    {
        SealedDocument? document = JsonSerializer.Deserialize(stored, StateJson.Default.SealedDocument);
        json = document?.Text is null ? stored : null;
        foreach (byte[] dataKey in document?.Keys ?? [])
        {
            foreach (byte[] key in keys)
            {
                if (json is null && TryDecrypt(key, name, dataKey) is { } decryptedKey) json = TryDecrypt(decryptedKey, name, document!.Text!);
            }
        }

        return json is not null;
    }

    private static byte[] Encrypt(byte[] key, string name, byte[] text)
    {
        byte[] box = new byte[HeadSize + text.Length];
        RandomNumberGenerator.Fill(box.AsSpan(0, NonceSize));
        using AesGcm cipher = new(key, TagSize);
        cipher.Encrypt(
            box.AsSpan(0, NonceSize), text, box.AsSpan(HeadSize), box.AsSpan(NonceSize, TagSize), Encoding.UTF8.GetBytes(name));
        return box;
    }

    private static byte[]? TryDecrypt(byte[] key, string name, byte[] box)
    {
        if (box.Length < HeadSize) return null;
        byte[] text = new byte[box.Length - HeadSize];
        using AesGcm cipher = new(key, TagSize);
        try
        {
            cipher.Decrypt(
                box.AsSpan(0, NonceSize), box.AsSpan(HeadSize), box.AsSpan(NonceSize, TagSize), text,
                Encoding.UTF8.GetBytes(name));
            return text;
        }
        catch (AuthenticationTagMismatchException)
        {
            return null;
        }
    }
}

/// <summary>A document as <see cref="SecretBox"/> keeps it. One that is not sealed has neither member.</summary>
internal sealed record SealedDocument(byte[][]? Keys, byte[]? Text);
