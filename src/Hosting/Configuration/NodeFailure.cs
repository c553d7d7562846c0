using OpSync.Silo.Hosting;

namespace OpSync.Hosting.Configuration;

/// <summary>An entry of <c>nodes</c> that failed to load. Its stored nodes are kept, in observe mode.</summary>
/// <param name="Group">Selects the names that DNS discovery may have given the entry's nodes; or null.</param>
internal sealed record NodeFailure(string Name, string Errors, NodeGroup? Group)
{
    public string Text => $"Failed to load node '{Name}', so OpSync does not drive it. {Errors}";

    public bool Covers(string node) => node == Name || Group?.Has(node) == true;
}
