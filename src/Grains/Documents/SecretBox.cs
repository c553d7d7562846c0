using System.Diagnostics.CodeAnalysis;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace OpSync.Grains.Documents;

/// <summary>
/// Encrypts documents that contain keys and passwords, so that they cannot be read from a database or its backups.
/// </summary>
/// <remarks>
/// <code>{"Keys":[the document's data key, encrypted with each instance key],"Text":the document, encrypted with its data key}
/// encrypted = nonce, 12 bytes | tag, 16 | AES-256-GCM</code>
/// The grain's name is authenticated too, so one document cannot be substituted for another.
/// </remarks>
/// <param name="keys">32-byte keys. Encrypting needs at least one.</param>
public sealed class SecretBox(IReadOnlyList<byte[]> keys)
{
    private const int KeySize = 32;
    private const int NonceSize = 12;
    private const int TagSize = 16;
    private const int HeadSize = NonceSize + TagSize;

    /// <summary>Returns the document in its encrypted form.</summary>
    /// <param name="publicPart">Stored unencrypted beside the document; or null.</param>
    public byte[] Encrypt(string name, byte[] json, byte[]? publicPart = null)
    {
        if (keys.Count == 0) throw new InvalidOperationException("A document that is encrypted with no key would be lost.");
        byte[] dataKey = RandomNumberGenerator.GetBytes(KeySize);
        return JsonSerializer.SerializeToUtf8Bytes(
            new SealedDocument(
                [.. keys.Select(k => Encrypt(k, name, dataKey))], Encrypt(dataKey, name, json), PublicPart: publicPart),
            CoreDocumentJson.Default.SealedDocument);
    }

    /// <summary>Returns the part of a stored document that needs no key, or null if it has none.</summary>
    public static byte[]? FindPublicPart(byte[] stored) =>
        JsonSerializer.Deserialize(stored, CoreDocumentJson.Default.SealedDocument)?.PublicPart;

    /// <summary>
    /// Decrypts the output of <see cref="Encrypt(string, byte[], byte[])"/>, or passes an unencrypted document through.
    /// </summary>
    /// <returns>False if none of the keys decrypts it.</returns>
    public bool TryDecrypt(string name, byte[] stored, [NotNullWhen(true)] out byte[]? json)
    {
        SealedDocument? document = JsonSerializer.Deserialize(stored, CoreDocumentJson.Default.SealedDocument);
        json = document?.Text is null ? stored : null;
        foreach (byte[] dataKey in document?.Keys ?? [])
        {
            foreach (byte[] key in keys)
            {
                if (json is null && TryDecrypt(key, name, dataKey) is { } decryptedKey)
                    json = TryDecrypt(decryptedKey, name, document!.Text!);
            }
        }

        return json is not null;
    }

    /// <summary>
    /// Encrypts with these keys each version of a stored document that other keys decrypt. Everything else in it is retained.
    /// </summary>
    /// <returns>Null if the other keys decrypt no version.</returns>
    public byte[]? Reencrypt(string name, byte[] stored, SecretBox previous)
    {
        if (JsonSerializer.Deserialize(stored, CoreDocumentJson.Default.SealedDocument) is not { } document) return null;
        JsonNode result = JsonNode.Parse(stored)!;
        bool isChanged = false;
        if (document.Text is not null && previous.TryDecrypt(name, stored, out byte[]? json))
        {
            JsonNode encrypted = JsonNode.Parse(Encrypt(name, json))!;
            result[nameof(SealedDocument.Keys)] = encrypted[nameof(SealedDocument.Keys)]!.DeepClone();
            result[nameof(SealedDocument.Text)] = encrypted[nameof(SealedDocument.Text)]!.DeepClone();
            isChanged = true;
        }

        foreach ((int index, byte[] version) in (document.Unread ?? []).Index())
        {
            if (Reencrypt(name, version, previous) is not { } next) continue;
            result[nameof(SealedDocument.Unread)]![index] = Convert.ToBase64String(next);
            isChanged = true;
        }

        return isChanged ? Encoding.UTF8.GetBytes(result.ToJsonString()) : null;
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

/// <summary>A document encrypted by <see cref="SecretBox"/>. An unencrypted document has no keys and no text.</summary>
/// <param name="Unread">See <see cref="UnreadVersions"/>.</param>
/// <param name="PublicPart">An unencrypted copy of the state that must also apply with a wrong key.</param>
internal sealed record SealedDocument(byte[][]? Keys, byte[]? Text, byte[][]? Unread = null, byte[]? PublicPart = null);
