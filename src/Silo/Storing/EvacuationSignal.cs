namespace OpSync.Silo.Storing;

/// <summary>Returns true while this silo has lost the store and another silo has not.</summary>
internal delegate bool EvacuationSignal();
