namespace OpSync.GrainSimulationKit.WholeService;

/// <summary>A selection of setups and events from which a seed draws. All presets run the same service and oracles.</summary>
internal enum Preset
{
    /// <summary>Every deployment, with common faults and an operator's work.</summary>
    Service,

    /// <summary>Execution clients with every kind of database, through deep reorgs and invalid blocks.</summary>
    Nodes,

    /// <summary>Clients and op-nodes that restart, prune and miss a hardfork, while the chain reorgs back and forth.</summary>
    Fleet,

    /// <summary>One client with several drivers, which stop in turn.</summary>
    Drivers,

    /// <summary>An outage of the store or of fork choice, and the events that must not stall a client meanwhile.</summary>
    Outages,

    /// <summary>A pair with any settings, whose links, clients and clocks change their speed.</summary>
    Pair,
}
