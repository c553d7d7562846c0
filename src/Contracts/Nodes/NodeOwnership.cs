namespace OpSync.Contracts.Nodes;

/// <summary>Decides which origin may change a node's definition. <see cref="NodeCatalog"/> executes the decision.</summary>
/// <remarks>An entry in the file replaces a command's definition, and commands take precedence over DNS discovery.</remarks>
public static class NodeOwnership
{
    /// <summary>Returns the action for a request to define or delete a node.</summary>
    public static NodeAction Decide(NodeOwner owner, NodeOrigin origin, NodeOperation operation) => owner switch
    {
        NodeOwner.Configuration or NodeOwner.ConfigurationOverCommand => DecideConfigured(owner, origin, operation),
        NodeOwner.Command when origin == NodeOrigin.Dns => NodeAction.Refuse,
        _ when operation == NodeOperation.Put => NodeAction.Store,

        // A command may be adding the node right now, so the configuration must not delete the document.
        NodeOwner.None when IsConfiguration(origin) => NodeAction.Unregister,
        _ => origin == NodeOrigin.File ? NodeAction.Refuse : NodeAction.Remove,
    };

    /// <summary>True for the origins that are local to an instance, and that an HA pair does not replicate.</summary>
    public static bool IsConfiguration(NodeOrigin origin) => origin is NodeOrigin.File or NodeOrigin.Dns;

    private static NodeAction DecideConfigured(NodeOwner owner, NodeOrigin origin, NodeOperation operation)
    {
        if (!IsConfiguration(origin)) return NodeAction.Refuse;
        if (operation == NodeOperation.Put) return NodeAction.Store;
        return owner == NodeOwner.ConfigurationOverCommand ? NodeAction.Release : NodeAction.Remove;
    }
}

/// <summary>The source of a request to define or delete a node.</summary>
public enum NodeOrigin
{
    /// <summary>An entry of the configuration file.</summary>
    File,

    /// <summary>DNS discovery.</summary>
    Dns,

    /// <summary>An operator's command on this instance.</summary>
    Command,

    /// <summary>A command that the other instance of the HA pair has replicated.</summary>
    Pair,
}

/// <summary>The owner of a node's stored definition.</summary>
public enum NodeOwner
{
    /// <summary>No definition is stored. The name may still be registered, after an interrupted change.</summary>
    None,

    /// <summary>The definition cannot be decrypted.</summary>
    Unknown,

    /// <summary>A command on either instance.</summary>
    Command,

    /// <summary>The file or DNS discovery.</summary>
    Configuration,

    /// <summary>
    /// The file and a command, as stored by 0.7.0 or earlier. Those releases keep such a node without its entry, so one whose
    /// entry is missing at the upgrade is kept. Otherwise the file becomes its only owner.
    /// </summary>
    ConfigurationOverCommand,
}

/// <summary>A requested change to a node's definition.</summary>
public enum NodeOperation
{
    /// <summary>Add the node, or replace its settings.</summary>
    Put,

    /// <summary>Delete the node.</summary>
    Delete,
}

/// <summary>The effect of a request on a node's definition.</summary>
public enum NodeAction
{
    /// <summary>Register the name and store the settings.</summary>
    Store,

    /// <summary>Delete the settings and the name.</summary>
    Remove,

    /// <summary>Delete only the name.</summary>
    Unregister,

    /// <summary>Keep the settings, and return the node to the control of commands.</summary>
    Release,

    /// <summary>Change nothing, because another origin owns the node.</summary>
    Refuse,
}
