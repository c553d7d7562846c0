using System.Text.Json;
using OpSync.Contracts.Storing;

namespace OpSync.Grains.Nodes;

/// <summary>Inspects the stored documents of nodes without activating their grains.</summary>
public static class StoredNodes
{
    /// <summary>True if an earlier release stored the document unencrypted, and it contains a secret.</summary>
    /// <exception cref="JsonException">The document is damaged.</exception>
    public static bool HasUnencryptedSecret(StateBlob stored) => stored.Version == NodeDocument.CurrentVersion
        && JsonSerializer.Deserialize(stored.Json, StateJson.Default.NodeDocument) is { } node
        && node.GetSecrets().Any();
}
