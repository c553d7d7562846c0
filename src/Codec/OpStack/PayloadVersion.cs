namespace OpSync.Codec.OpStack;

/// <summary>Layout of an execution payload. It follows from the fork that is active at the block's time.</summary>
public enum PayloadVersion : byte
{
    /// <summary>Bedrock and Regolith.</summary>
    V1 = 1,

    /// <summary>Canyon and Delta: an empty withdrawals list.</summary>
    V2 = 2,

    /// <summary>Ecotone to Holocene: blob gas fields, and the parent beacon block root in an envelope.</summary>
    V3 = 3,

    /// <summary>Isthmus and later: the withdrawals root is a field.</summary>
    V4 = 4,
}

/// <summary>What follows from a payload version.</summary>
public static class PayloadVersions
{
    /// <summary>All versions, oldest first.</summary>
    public static IReadOnlyList<PayloadVersion> All { get; } = Enum.GetValues<PayloadVersion>();

    /// <summary>Returns the version of a hardfork's payloads.</summary>
    public static PayloadVersion Of(Fork fork) => fork switch
    {
        Fork.Bedrock or Fork.Regolith => PayloadVersion.V1,
        Fork.Canyon or Fork.Delta => PayloadVersion.V2,
        Fork.Ecotone or Fork.Fjord or Fork.Granite or Fork.Holocene => PayloadVersion.V3,
        Fork.Isthmus or Fork.Jovian or Fork.Karst or Fork.Lagoon => PayloadVersion.V4,
    };

    /// <summary>Returns the Engine API method that accepts payloads of this version.</summary>
    public static string NewPayloadMethod(this PayloadVersion version) => version switch
    {
        PayloadVersion.V1 or PayloadVersion.V2 => "engine_newPayloadV2",
        PayloadVersion.V3 => "engine_newPayloadV3",
        PayloadVersion.V4 => "engine_newPayloadV4",
    };

    /// <summary>True if the 32-byte parent beacon block root precedes the payload.</summary>
    public static bool HasEnvelope(this PayloadVersion version) => version >= PayloadVersion.V3;

    /// <summary>The version number on the wire of payload_by_number: 0 for a bare payload, 1 for an envelope (op-node
    /// p2p/sync.go).</summary>
    public static uint ToWire(this PayloadVersion version) => version.HasEnvelope() ? 1u : 0u;
}
