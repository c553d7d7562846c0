using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace OpSync.Grains.Documents;

/// <summary>
/// The stored versions of a document that the current keys cannot decrypt, oldest first. Every write includes them, so a service
/// can run with a wrong key, and has its previous state again once the right key is restored.
/// </summary>
internal sealed class UnreadVersions
{
    /// <summary>A service that generates a key on every start would add a version each time.</summary>
    private const int CountMax = 8;

    private readonly List<byte[]> _versions = [];

    public bool IsEmpty => _versions.Count == 0;

    /// <summary>Returns the version of a stored document that the keys decrypt, or null. Retains the undecrypted ones.</summary>
    public byte[]? Read(SecretBox box, string name, byte[] stored)
    {
        SealedDocument? document = JsonSerializer.Deserialize(stored, CoreDocumentJson.Default.SealedDocument);
        bool isEncrypted = document?.Text is not null;
        List<byte[]> encrypted = [.. document?.Unread ?? []];
        if (isEncrypted)
        {
            SealedDocument current = document! with { Unread = null, PublicPart = null };
            encrypted.Add(JsonSerializer.SerializeToUtf8Bytes(current, CoreDocumentJson.Default.SealedDocument));
        }

        byte[]? latest = isEncrypted ? null : stored;
        foreach (byte[] version in encrypted)
        {
            if (box.TryDecrypt(name, version, out byte[]? json)) latest = json;
            else _versions.Add(version);
        }

        // The original key and the most recent ones are the most likely to be restored.
        if (_versions.Count > CountMax) _versions.RemoveAt(CountMax / 2);
        return latest;
    }

    /// <summary>Adds the versions to a document in its stored form, as a member that earlier releases ignore.</summary>
    public byte[] AddTo(byte[] stored)
    {
        if (IsEmpty) return stored;
        JsonNode document = JsonNode.Parse(stored)!;
        document[nameof(SealedDocument.Unread)] =
            new JsonArray([.. _versions.Select(static v => JsonValue.Create(Convert.ToBase64String(v)))]);
        return Encoding.UTF8.GetBytes(document.ToJsonString());
    }

    public void Clear() => _versions.Clear();
}
