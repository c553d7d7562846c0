namespace OpSync.Modules.Fleet.RestartRules;

/// <summary>Why a restarted node has not recovered.</summary>
internal enum RecoveryObstacle
{
    /// <summary>The node only needs to reach the tip and stay there.</summary>
    None = 0,

    /// <summary>Its RPC port does not respond.</summary>
    RpcPort = 1,

    /// <summary>Its previous driver does not advance it.</summary>
    Driver = 2,

    /// <summary>Its process has restarted repeatedly.</summary>
    Restarts = 3,
}
