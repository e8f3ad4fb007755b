resources: [../base]
labels: [{pairs: {stage: staging}}]
